/** The recipe for MariaDB. It reads no settings from /etc, so they cannot differ between the nodes. */
import { DURABLE, firstStart, ownedBy, type Recipe, script } from './recipe.ts';

export const mariadb: Recipe = {
  about: 'A MariaDB database',
  write({ directory, run, ip }) {
    const data = `${directory}/data`;
    const create = `# Without the limit, InnoDB reserves 8 TB of address space, which some machines do not have.
printf '%s\\n' '[mariadbd]' character-set-server=utf8mb4 skip-name-resolve \\
  loose-innodb-buffer-pool-size-max=64G > ${directory}/my.cnf
chmod 700 $new
mariadb-install-db --defaults-file=${directory}/my.cnf --user=mysql --datadir=$new \\
  --skip-test-db --skip-name-resolve`;
    const probe = `said=$(mariadb --no-defaults -u root -S ${run}/socket \\
  -e 'select count(*) from mysql.innodb_table_stats' 2>&1) && exit
case $said in
  # Busy. A hung server also runs out of connections, so only a write counts as progress.
  *'Too many connections'*) stat -c 'too many connections, last write at %y' ${data}/ib_logfile0; exit 75;;
  *'No space left'*) echo "$said"; exit 190;; # degraded: a restart frees no space
esac
echo "$said"
exit 1`;
    return {
      install: 'apt install mariadb-server',
      ports: [3306],
      notes: [
        `The first start creates the database. Its settings are in ${directory}/my.cnf.`,
        'Use InnoDB tables: MyISAM does not survive a crash. Create users as root on the owner:',
        `  mariadb -S ${run}/socket`,
      ],
      resources: `- name: mariadb
  type: application
  needs: [data, address]
  start-timeout: 5min # counts from the last progress of a recovery
  stop-timeout: 15min # A stop writes all changed pages of the buffer pool.
  monitor-interval: 10s
  monitor-timeout: 20s
  parameters:
    recover:${script(4, `install -d -o mysql ${run}`, firstStart(data, create), ownedBy('mysql:mysql', data))}
    command: [mariadbd, --defaults-file=${directory}/my.cnf, --user=mysql, --datadir=${data},
      --log-basename=mariadb, # Otherwise the names of its files depend on the node.
      --innodb-flush-log-at-trx-commit=1, --sync-binlog=1, ${DURABLE}
      --skip-log-error, --socket=${run}/socket, --pid-file=${run}/pid, "--bind-address=${ip}"]
    progress: mariadb
    readiness:
      command:${script(6, probe)}`,
    };
  },
};
