/** The options of the server that depend on its data and settings. They override `postgresql.conf`. */
import type { Site } from '../port.ts';
import { MIB } from '../recovery.ts';
import { type Setup, setupFailure } from '../setup.ts';
import { psql } from './psql.ts';
import { settingOf, settingsFilesOf } from './settings.ts';
import { isSet } from './settings-files.ts';
import { dataVersion } from './versions.ts';

const FIRST_WITH_SYNCFS = 14;
const FIRST_WITH_PREFETCH = 15;
/** With one of these files, the server replays a log that another server has written. */
const OF_ANOTHER_SERVER = ['standby.signal', 'recovery.signal', 'backup_label'];
/** With a smaller `max_wal_size`, the server refuses to start. */
const LEAST_SEGMENTS = 2;
/**
 * After a failed write, the server would recover from a log that is only in the page cache, and the log on the disk
 * would keep a hole. With this option it exits, and Holdfast checks the mount before the next start.
 */
const NO_OWN_RESTART = '--restart-after-crash=off';

export async function launchOptions(
  site: Site,
  setup: Setup,
  logLimitBytes: number,
): Promise<readonly string[]> {
  const options = await Promise.all([
    durableCommits(site, setup),
    fastRecovery(site, setup),
    logLimitBytes === Infinity ? [] : boundedLog(site, setup, logLimitBytes),
  ]);
  // Without it, a replica would never admit a client, and its start would fail on every node.
  const ofRole = site.isReadReplica ? ['--hot-standby=on'] : [];
  return [NO_OWN_RESTART, ...ofRole, ...options.flat()];
}

/** For an adopted server that was started without `NO_OWN_RESTART`. After a refusal, the next audit tries again. */
export async function forbidOwnRestart(site: Site, setup: Setup): Promise<void> {
  const { stdout } = await setup.ask(...psql(site, 'show restart_after_crash'));
  if (stdout.trim() !== 'on') return;
  const reload = ['-c', 'select pg_reload_conf()', '--set=ON_ERROR_STOP=1'];
  await setup.ask(...psql(site, 'alter system set restart_after_crash = off'), ...reload);
}

/**
 * The user's `synchronous_commit`, but at least `local`. A fixed `on` would weaken `remote_apply`, and would make
 * commits wait for a standby that a user of `local` no longer has. A replicated database needs at least `on`.
 */
async function durableCommits(site: Site, setup: Setup): Promise<readonly string[]> {
  const level = await settingOf('synchronous_commit', site, setup);
  if (site.copied !== undefined)
    return [`--synchronous-commit=${level === 'remote_apply' ? level : 'on'}`];
  return [`--synchronous-commit=${level === 'off' ? 'local' : level}`];
}

/** By default, a recovery opens and syncs each file of the database before it replays anything. */
async function fastRecovery(site: Site, setup: Setup): Promise<readonly string[]> {
  const version = Number(await dataVersion(site, setup));
  const skipsPrefetch = version >= FIRST_WITH_PREFETCH && (await isPrefetchNeedless(site, setup));
  return [
    ...(version >= FIRST_WITH_SYNCFS ? ['--recovery-init-sync-method=syncfs'] : []),
    ...(skipsPrefetch ? ['--recovery-prefetch=off'] : []),
  ];
}

/**
 * With `full_page_writes`, the server's own log has each page that a crash recovery needs. The prefetch reads many of
 * them from the disk all the same, and the replay waits for that.
 */
async function isPrefetchNeedless(site: Site, setup: Setup): Promise<boolean> {
  const [files, ...signals] = await Promise.all([
    settingsFilesOf(site, setup),
    ...OF_ANOTHER_SERVER.map((name) => setup.metadata(`${site.directory}/${name}`)),
  ]);
  return !isSet('recovery_prefetch', files) && signals.every((signal) => signal === null);
}

/**
 * PostgreSQL times its checkpoints so that a recovery replays at most `max_wal_size`. The user's own value is never
 * raised, because the disk may have no free space for more.
 */
async function boundedLog(
  site: Site,
  setup: Setup,
  limitBytes: number,
): Promise<readonly string[]> {
  const [ownMib, segmentBytes] = await Promise.all([
    settingOf('max_wal_size', site, setup),
    segmentSize(site, setup),
  ]);
  const boundMib = Math.floor(Math.max(limitBytes, LEAST_SEGMENTS * segmentBytes) / MIB);
  if (boundMib >= Number(ownMib)) return [];
  // The warning would advise a larger value at each checkpoint.
  return [`--max-wal-size=${boundMib}MB`, '--checkpoint-warning=0'];
}

async function segmentSize({ directory, run }: Site, setup: Setup): Promise<number> {
  const control = await setup.output('env', 'LC_ALL=C', `${run}+bin/pg_controldata`, directory);
  const bytes = /^Bytes per WAL segment: +(\d+)$/m.exec(control)?.[1];
  if (bytes === undefined) throw setupFailure('pg_controldata names no size of a WAL segment');
  return Number(bytes);
}
