/** The recipe for PostgreSQL. It uses Debian's programs, but not Debian's instance. */
import { as, DURABLE, firstStart, ownedBy, type Recipe, script } from './recipe.ts';

export const postgresql: Recipe = {
  about: 'A PostgreSQL database',
  write({ directory, run, ip }) {
    const data = `${directory}/data`;
    const findPrograms = `install -d ${run}
install -d -o postgres ${run}/socket
# A database stays with its major version. A new one gets the newest.
version=$(cat ${data}/PG_VERSION 2>/dev/null || ls -v /usr/lib/postgresql | tail -n 1)
[ "$version" -gt 0 ]
ln -sfn /usr/lib/postgresql/$version/bin ${run}/bin`;
    const create = `chown postgres:postgres $new
${as('postgres').join(' ')} ${run}/bin/initdb --no-sync \\
  --locale=C.UTF-8 --data-checksums --auth-local=peer --auth-host=scram-sha-256 $new
echo 'host all all samenet scram-sha-256' >> $new/pg_hba.conf`;
    const unlock = `# The lock file of a dead node may name an unrelated process of this node.
cd ${data}
[ "/proc/$(head -n 1 postmaster.pid 2>/dev/null)/cwd" -ef . ] || rm -f postmaster.pid ${run}/socket/.s.PGSQL.*`;
    const probe = `ask() {
  ${as('postgres').join(' ')} ${run}/bin/psql -Xw -h ${run}/socket \\
    -c 'select count(*) from pg_database' "$@" 2>&1
}
said=$(ask) && exit
echo "\${said##*FATAL:  }"
case $said in
  # Clients cannot take the slots of replication. A query there proves that the server works.
  *'too many clients'*) ask replication=database > /dev/null && exit 190; exit 75;;
  *'the database system is'*) exit 75;; # busy: it starts, recovers or stops
  *'No space left'* | *'could not write init file'*) exit 190;; # degraded: a restart frees no space
esac
exit 1`;
    return {
      install: 'apt install postgresql',
      ports: [5432],
      notes: [
        `The first start creates the database. Its settings are in ${data}. Set a password on the owner:`,
        `  su - postgres -c "psql -h ${run}/socket -c '\\password'"`,
      ],
      resources: `- name: postgresql
  type: application
  needs: [data, address]
  start-timeout: 5min # counts from the last progress of a recovery
  stop-timeout: 5min # The last checkpoint writes all changed pages.
  monitor-interval: 10s
  monitor-timeout: 20s
  parameters:
    directory: /
    recover:${script(4, findPrograms, firstStart(data, create), ownedBy('postgres:postgres', data), unlock)}
    command: [${as('postgres').join(', ')},
      ${run}/bin/postgres, -D, ${data}, -k, ${run}/socket,
      --fsync=on, --full-page-writes=on, --synchronous-commit=on, ${DURABLE}
      -h, "${ip}"]
    pid-file: ${data}/postmaster.pid
    stop-signal: SIGINT # Ends the clients' sessions instead of waiting for them.
    progress: postgresql
    readiness:
      command:${script(6, probe)}`,
    };
  },
};
