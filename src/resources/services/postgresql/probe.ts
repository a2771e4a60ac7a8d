/**
 * Asks whether PostgreSQL answers.
 *
 * Reference: the PostgreSQL manual, "Message Formats" (StartupMessage, ErrorResponse) and "Error Codes".
 */
import { OK } from '../../agent.ts';
import { linesOfPidFile } from '../../programs/application/pid-file.ts';
import { degraded, refuses, starting } from '../../programs/readiness.ts';
import { as, type Service, type Site } from '../port.ts';
import { probeOf } from '../probe.ts';
import { psql } from './psql.ts';

const DECLARE = 'declare `role: read-replica`';
/** A promotion would cut a server that streams off from its primary for good. */
const IN_RECOVERY = `case
  when (pg_stat_file('standby.signal', true)).size is null then
    'it is read-only because of recovery.signal; pg_promote() ends the recovery'
  when current_setting('primary_conninfo', true) <> '' then
    'it is read-only because of standby.signal; ${DECLARE}'
  else 'read-only by standby.signal; ${DECLARE}, or run pg_promote()' end`;
/** Reads a table, and prints why clients cannot commit or why commits are not archived, or nothing. */
const queryFor = ({ isReadReplica }: Site) =>
  `select case
  when pg_is_in_recovery() and ${!isReadReplica} then ${IN_RECOVERY}
  when not pg_is_in_recovery() and current_setting('synchronous_standby_names') <> ''
    and current_setting('synchronous_commit') <> 'local'
    and not exists (select from pg_stat_replication where sync_state in ('sync', 'quorum')) then
    'commits wait, because no standby of synchronous_standby_names is connected'
  when current_setting('archive_mode') <> 'off' then
    (select 'archive_command fails for ' || last_failed_wal from pg_stat_archiver
      where last_failed_time > greatest(last_archived_time, pg_postmaster_start_time()))
  end from pg_database limit 1`.replace(/\s+/g, ' ');
/** The first version whose lock file has the server's state. */
const FIRST_WITH_STATE = 10;
const PROTOCOL_3_0 = 0x3_0000;
/** The server checks this before the login, and the code is the same in every language. */
const CANNOT_CONNECT_NOW = 'C57P03';

export const probe = probeOf({
  async query(site, call) {
    const { status, stdout, stderr } = await call(as(site.account, ...psql(site, queryFor(site))));
    if (status === 0) return stdout.trim() === '' ? OK : degraded(stdout.trim());
    const message = /(?:FATAL|ERROR|fe_sendauth): +(.*)/s.exec(stderr)?.[1];
    if (message === undefined) return refuses(stderr || `psql ended with status ${status}`);
    return message.startsWith('the database system is') ? starting(message) : degraded(message);
  },

  // Something has removed the server's shared memory, as logind does with RemoveIPC.
  fatal: /^could not open shared memory segment.*No such file/,

  greeting: () => ({ request: startupMessage(), fromLoopback: true }),

  judge(answer) {
    const fields = answer.split('\0');
    const at = fields.indexOf(CANNOT_CONNECT_NOW);
    // The message follows the code. Any other refusal is about the greeting's own login.
    return at < 0 ? OK : starting(fields[at + 1]?.slice(1) ?? '');
  },
});

/** As pg_ctl does, this reads the lock file: its first line names the server, and the eighth has its state. */
export const readiness: NonNullable<Service['readiness']> = async ({ directory, server }, pid) => {
  if (Number(server.version) < FIRST_WITH_STATE) return null;
  const lines = await linesOfPidFile(`${directory}/postmaster.pid`);
  const state = lines[7] ?? '';
  if (state === '') return refuses('it has not begun its start');
  if (Number(lines[0]) !== pid) return null;
  if (state === 'ready') return OK;
  return state === 'starting' ? starting('the database system is starting up') : null;
};

function startupMessage(): Buffer {
  const message = Buffer.concat([Buffer.alloc(8), Buffer.from('user\0holdfast_probe\0\0')]);
  message.writeUInt32BE(message.length);
  message.writeUInt32BE(PROTOCOL_3_0, 4);
  return message;
}
