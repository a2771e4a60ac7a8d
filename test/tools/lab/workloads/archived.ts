/** PostgreSQL that archives its WAL. A base backup and that archive must hold every commit. */
import { POSTGRESQL_BIN } from '../../sandbox/needs.ts';
import { holdfastCommand } from '../program.ts';
import { localPsql, PSQL } from '../psql.ts';
import { pgbench, postgresql } from './databases.ts';
import type { Place, Workload } from './workload.ts';

const AS_POSTGRES = 'setpriv --reuid=postgres --regid=postgres --init-groups';
/** A restore replays the WAL of many rounds. */
const RESTORE_LIMIT_MS = 600_000;
const COPY = '/tmp/restored';

/** Each native host sees the same directory there, as on a file server. */
const COMMON = '/common';

let holdfast = '';

/** Shell text that ends the current segment, and waits until the file `$segment` of the archive has it. */
export const archiveAll = ({ group, directory }: Pick<Place, 'group' | 'directory'>) =>
  `segment=${directory}/archive/$(${localPsql(group)} -c 'select pg_walfile_name(pg_switch_wal())')
  timeout 60 sh -c "until [ -e $segment ]; do sleep 0.1; done"`;

/** `homeOf` is where the archive and the base backup are. `commandFor` gets the archive's directory. */
function withArchive(
  workload: Workload,
  homeOf: (place: Place) => string,
  commandFor: (archive: string) => string,
): Workload {
  return {
    ...workload,
    async prepare() {
      holdfast = await holdfastCommand();
    },
    admit(place) {
      const { group } = place;
      const directory = homeOf(place);
      return `${workload.admit?.(place)}
      install -d -m 700 -o postgres ${directory}/archive ${directory}/base
      ${localPsql(group)} -c 'alter system set archive_mode = on' \\
        -c "alter system set archive_command = '${commandFor(`${directory}/archive`)}'"
      ${holdfast} restart ${group} postgresql
      ${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_basebackup -h /run/holdfast.${group}/postgresql \
        -c fast -X none -N -D ${directory}/base`;
    },
    restore(service, owner) {
      const directory = homeOf(service);
      const pgCtl = `${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_ctl -s -D ${COPY}`;
      const options = `-k ${COPY} -h '' -c archive_mode=off -c hot_standby=off -c fsync=off`;
      const psql = `${AS_POSTGRES} ${PSQL} -XAt -h ${COPY}`;
      return owner.ok(
        `set -e; cd /; ${archiveAll({ ...service, directory })}
        trap '${pgCtl} -m immediate stop || cat ${COPY}/log; rm -r ${COPY}' EXIT
        cp -a ${directory}/base ${COPY}; touch ${COPY}/recovery.signal
        echo "restore_command = 'gzip -dcf < ${directory}/archive/%f > %p'" >> ${COPY}/postgresql.auto.conf
        ${pgCtl} -l ${COPY}/log -o "${options}" start
        until ${psql} -c 'select word from receipts' 2> /dev/null; do ${pgCtl} status > /dev/null; sleep 0.2; done`,
        RESTORE_LIMIT_MS,
      );
    },
  };
}

/** The archive is on the group's disk. */
export const archived: Workload = withArchive(
  { ...postgresql, name: 'archived' },
  ({ directory }) => directory,
  (archive) =>
    `gzip -1 < %p > ${archive}/draft && sync ${archive}/draft && mv ${archive}/draft ${archive}/%f && sync ${archive}`,
);

/** Both nodes reach the archive. It takes a file whole or not at all, and again only if that is identical. */
export const pgbenchArchived: Workload = withArchive(
  { ...pgbench, name: 'pgbench-archived' },
  () => COMMON,
  (archive) =>
    `draft=${archive}/draft-\\$(hostname); cmp -s %p ${archive}/%f || ` +
    `{ cp --remove-destination %p \\$draft && ln \\$draft ${archive}/%f; }`,
);

/** A negative control: its clients' commits do not wait for the standby. */
export const asynchronous: Workload = {
  ...pgbench,
  name: 'asynchronous',
  admit: (place) => `${pgbench.admit?.(place)}
    ${localPsql(place.group)} -c 'alter role postgres set synchronous_commit = local'`,
};
