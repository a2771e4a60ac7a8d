/**
 * Ends the waits of PostgreSQL's fast shutdown for parties outside. There are two:
 *
 * 1. Before its last checkpoint, the server waits for each session to end. A logical subscriber that does not answer
 *    holds its session, and so does a client that does not read its result. More SIGTERMs end such a session.
 * 2. After that checkpoint, it waits for the archiver and for the replicas. The data are complete by then, and an
 *    immediate shutdown changes nothing in them. A segment keeps its `.ready` file until it is archived, so the next
 *    server archives the rest. Replicas fetch the rest from that server.
 *
 * A server that restarts itself after a crash has one more wait. If the stop comes just before the replay, the server
 * never tells its checkpointer to exit. A move on a full disk provokes that, because its flush crashes the server. The
 * next start repeats the recovery anyway, so an immediate shutdown loses nothing. With nothing to replay, the control
 * file looks like that of a healthy server, so that stop ends only at its timeout.
 *
 * A plain archive command that is killed leaves half a file, and may later take it for the whole one. Nothing shows
 * from outside whether that has happened. So the stop first keeps a copy of the segment, and the monitor warns until an
 * operator has compared it with the archive.
 *
 * Reference: PostmasterStateMachine in PostgreSQL's postmaster.c; ShutdownXLOG in xlog.c; DBState in pg_control.h.
 */
import type { Millis } from '../../../lib/ids.ts';
import { readFile } from '../../../linux/files.ts';
import { sendSignal, statusOf } from '../../../linux/process/process.ts';
import type { StoppingServer } from '../../programs/outside-waits.ts';
import type { Site } from '../port.ts';
import { type Setup, unsuitable, WRITE_WHOLE } from '../setup.ts';
import { settingOf } from './settings.ts';

/** In the control file, after the system identifier and two versions. */
const STATE_OFFSET = 16;
const SHUT_DOWN = ['1', '2'];
const IN_CRASH_RECOVERY = '4';
const IN_PRODUCTION = '6';
/** The title of a process that serves a connection names the peer, as `HOST(PORT)` or `[local]`. */
const SESSION = /^postgres: .*(\(\d+\)|\[local\])/;
const ARCHIVER = /^postgres: (.*: )?archiver/;
/** After the last checkpoint, the replicas get the first time, and an archive command that runs gets the second. */
const GRACE_MS: Readonly<Record<'replicas' | 'archive', Millis>> = {
  replicas: 1_000,
  archive: 3_000,
};

/** These publish a segment only when it is whole. */
const SAFE_TO_KILL = /\b(pgbackrest|barman|wal-g)\b/;
export const KEPT = '.interrupted';
/** In the directory $0. The archiver takes the history files first, and then the oldest segment. */
const KEEP = `${WRITE_WHOLE}; cd "$0"
for name in $(ls pg_wal/archive_status | sed -n 's/[.]ready$//p' | awk '/history/ || !seen++'); do
  write_whole "$name${KEPT}" 600 < "pg_wal/$name"
done`;

export async function endWaits(
  server: StoppingServer,
  site: Site,
  setup: Setup,
): Promise<string | null> {
  const control = `${site.directory}/global/pg_control`;
  const state = await setup.output('od', '-An', '-tu4', `-j${STATE_OFFSET}`, '-N4', control);
  if (state === IN_PRODUCTION) {
    const sessions = await withTitle(SESSION, server.others());
    for (const pid of sessions) sendSignal(pid, 'SIGTERM');
    return sessions.length === 0 ? null : 'a client or a subscriber';
  }
  if (state === IN_CRASH_RECOVERY) {
    server.signalMain('SIGQUIT');
    return 'the end of its crash recovery';
  }
  // The last checkpoint has written this file.
  const waitedMs = Math.abs(Date.now() - ((await setup.metadata(control))?.mtimeMs ?? 0));
  if (!SHUT_DOWN.includes(state) || waitedMs < GRACE_MS.replicas) return null;
  if (await runsLastArchiveCommand(server, setup)) {
    if (waitedMs < GRACE_MS.archive) return null;
    if (!SAFE_TO_KILL.test(await settingOf('archive_command', site, setup)))
      await setup.run('sh', '-ec', KEEP, site.directory);
  }
  server.signalMain('SIGQUIT');
  // The server would wait another five seconds for an archive command that ignores its signal.
  for (const pid of server.others()) sendSignal(pid, 'SIGKILL');
  return 'its archive or a replica';
}

/** With this limit, the archiver still records the end of its present command, and fails to start another one. */
async function runsLastArchiveCommand(server: StoppingServer, setup: Setup): Promise<boolean> {
  const [archiver] = await withTitle(ARCHIVER, server.others());
  if (archiver === undefined) return false;
  await setup.run('prlimit', `--pid=${archiver}`, '--nproc=0');
  return server.others().some((pid) => statusOf(pid, 'PPid') === archiver);
}

export async function withTitle(
  pattern: RegExp,
  pids: readonly number[],
): Promise<readonly number[]> {
  const found: number[] = [];
  for (const pid of pids) {
    // A process may end at any moment.
    if (pattern.test(await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '')))
      found.push(pid);
  }
  return found;
}

/** @throws HoldfastError SERVICE_DATA_UNSUITABLE while a copy of an interrupted segment exists */
export async function reportInterrupted({ directory }: Site, setup: Setup): Promise<void> {
  const kept = await setup.output(
    'find',
    `${directory}/`,
    '-maxdepth',
    '1',
    '-name',
    `*${KEPT}`,
    '-print',
    '-quit',
  );
  if (kept === '') return;
  throw unsuitable(
    `a stop or a failover has interrupted archive_command; compare the archive with ${kept}, and then remove that file`,
  );
}
