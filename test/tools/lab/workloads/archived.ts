/** PostgreSQL that archives its WAL on the group's disk. A base backup and that archive must hold every commit. */
import { POSTGRESQL_BIN } from '../../sandbox/needs.ts';
import { holdfastCommand } from '../program.ts';
import { localPsql, PSQL } from '../psql.ts';
import { postgresql } from './databases.ts';
import { type Place, READ_LIMIT_MS, type Workload } from './workload.ts';

const AS_POSTGRES = 'setpriv --reuid=postgres --regid=postgres --init-groups';
const COPY = '/tmp/restored';

let holdfast = '';

/** Shell text that ends the current segment, and waits until the file `$segment` of the archive has it. */
export const archiveAll = ({ group, directory }: Pick<Place, 'group' | 'directory'>) =>
  `segment=${directory}/archive/$(${localPsql(group)} -c 'select pg_walfile_name(pg_switch_wal())')
  timeout 60 sh -c "until [ -e $segment ]; do sleep 0.1; done"`;

export const archived: Workload = {
  ...postgresql,
  name: 'archived',
  async prepare() {
    holdfast = await holdfastCommand();
  },
  admit(place) {
    const { group, directory } = place;
    const archive = `${directory}/archive`;
    const draft = `${archive}/draft`;
    const command = `gzip -1 < %p > ${draft} && sync ${draft} && mv ${draft} ${archive}/%f && sync ${archive}`;
    return `${postgresql.admit?.(place)}
    install -d -m 700 -o postgres ${archive} ${directory}/base
    ${localPsql(group)} -c 'alter system set archive_mode = on' \\
      -c "alter system set archive_command = '${command}'"
    ${holdfast} restart ${group} postgresql
    ${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_basebackup -h /run/holdfast.${group}/postgresql \
      -c fast -X none -N -D ${directory}/base`;
  },
  restore(service, owner) {
    const { directory } = service;
    const pgCtl = `${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_ctl -s -D ${COPY}`;
    const options = `-k ${COPY} -h '' -c archive_mode=off -c hot_standby=off -c fsync=off`;
    const psql = `${AS_POSTGRES} ${PSQL} -XAt -h ${COPY}`;
    return owner.ok(
      `set -e; cd /; ${archiveAll(service)}
      trap '${pgCtl} -m immediate stop || cat ${COPY}/log; rm -r ${COPY}' EXIT
      cp -a ${directory}/base ${COPY}; touch ${COPY}/recovery.signal
      echo "restore_command = 'gzip -d < ${directory}/archive/%f > %p'" >> ${COPY}/postgresql.auto.conf
      ${pgCtl} -l ${COPY}/log -o "${options}" start
      until ${psql} -c 'select word from receipts' 2> /dev/null; do ${pgCtl} status > /dev/null; sleep 0.2; done`,
      READ_LIMIT_MS,
    );
  },
};
