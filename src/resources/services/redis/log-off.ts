/**
 * A client can turn Redis's log off, with `CONFIG SET appendonly no`. Later writes then reach at most the snapshot,
 * which the next server would ignore and overwrite. So a planned stop first tries to turn the log on again.
 *
 * If the log stays off, the start is refused (`services/loss.ts`). If Redis ends before a check has seen it, the disk
 * shows only a snapshot that is newer than the log. A healthy Redis leaves that too, and clocks can be wrong. So such a
 * snapshot never stops a start, but it is kept under another name, unless Redis's last words show that its log was on.
 */
import type { Stats } from 'node:fs';
import { basename, dirname } from 'node:path';
import { MARKER } from '../identity.ts';
import type { Launch, Loss, Site } from '../port.ts';
import type { RestartVerdict } from '../restart-finding.ts';
import { type Setup, unsuitable } from '../setup.ts';
import { currentLog, existingLog, filesOf, type RedisFiles } from './files.ts';
import { redisTool } from './installed.ts';
import { isConverted } from './snapshot.ts';

const KEPT = '.kept';
const KEPT_LATER = '.kept-later';

/** $0 is redis.conf, $1 the socket, and $2 the client program. Ends when Redis has rewritten its log. */
const TURN_ON = String.raw`password=$(sed -nE "s/^requirepass +([\"']?)(.*)\1$/\2/p" "$0" | tail -n1)
[ -z "$password" ] || export REDISCLI_AUTH="$password"
"$2" -e -s "$1" config set appendonly yes > /dev/null 2>&1 || { echo 'the log cannot be turned on' >&2; exit 1; }
while "$2" -s "$1" info persistence | grep -qE '^aof_rewrite_(in_progress|scheduled):1'; do sleep 0.1; done`;

/** Asks the kernel, because Redis may not let the probe in. */
export async function checkOpenLog(site: Site, setup: Setup): Promise<RestartVerdict> {
  const { directory, run } = site;
  const { singleLog, logDirectory } = await filesOf(site, setup);
  const pid = Number(await setup.read('head', '-c16', `${run}/pid`));
  // The settings may have been edited since the start, so the parts of any log count.
  const isLog = ['-lname', `*/${singleLog}`, '-o', '-lname', '*.aof', '-o', '-lname', '*.base.rdb'];
  const search = ['find', `/proc/${pid}/fd/`, '-ignore_readdir_race', '(', ...isLog, ')'];
  const { status, stdout: open, stderr } = await setup.ask(...search, '-printf', '%l', '-quit');
  if (open === '') {
    // The search fails if the PID file is lost, or if Redis has just ended.
    if (status !== 0) return { kind: 'unknown', reason: stderr.trim() };
    return unsafe('Redis does not write its log; run CONFIG SET appendonly yes');
  }
  // A Redis that still loads its log has a part of it open too, and has acknowledged nothing.
  const parts = `${directory}/${logDirectory}`;
  const isSame = (path: string, other: string) => setup.succeeds('test', path, '-ef', other);
  const isLoadedNext =
    (await isSame(dirname(open), parts)) ||
    (await isSame(open, `${parts}/${basename(open)}`)) ||
    (await isSame(open, `${directory}/${singleLog}`));
  if (isLoadedNext) return { kind: 'safe' };
  return unsafe(
    `Redis writes its log to ${open}; run CONFIG SET dir ${directory}, and BGREWRITEAOF`,
  );
}

const unsafe = (detail: string): RestartVerdict => ({ kind: 'unsafe', error: unsuitable(detail) });

/** @throws HoldfastError SERVICE_SETUP_FAILED if the log is off, and Redis refuses the command */
export async function turnLogOn(site: Site, setup: Setup): Promise<void> {
  if ((await checkOpenLog(site, setup)).kind !== 'unsafe') return;
  const files = await filesOf(site, setup);
  // Redis 6, which has no manifest, would neither stop nor save a snapshot until the rewrite has succeeded.
  if ((await existingLog(site, files, setup)) !== files.manifest) return;
  const [settings, socket] = [`${site.directory}/redis.conf`, `${site.run}/socket`];
  await setup.run('sh', '-c', TURN_ON, settings, socket, redisTool(site, 'cli'));
}

/** Redis syncs its log in a shutdown only if that log is on. Reference: `finishShutdown` in its server.c. */
export function savedUntilEnd(output: string): boolean {
  const shutdown = output.slice(Math.max(0, output.lastIndexOf('User requested shutdown')));
  return (
    /[#*] Calling fsync\(\) on the AOF file.*is now ready to exit[^\n]*\s*$/s.test(shutdown) &&
    !/initial AOF|error|fail/i.test(shutdown)
  );
}

export async function describeLoss(site: Site, setup: Setup): Promise<Loss> {
  const { directory } = site;
  const files = await filesOf(site, setup);
  const snapshot = await setup.metadata(`${directory}/${files.snapshot}`);
  const cause = 'Redis had stopped writing its log';
  if (snapshot === null || !(await isNewerThanLog(snapshot, site, files, setup)))
    return {
      cause: `${cause}, and no ${files.snapshot} in ${directory} has the later writes`,
      rescue: null,
    };
  const hasParts = (await existingLog(site, files, setup)) === files.manifest;
  const name = hasParts ? files.logDirectory : files.singleLog;
  // Root will type this command, and Redis's user can choose the name.
  const log = `${directory}/${/^\w[\w.-]*$/.test(name) ? name : 'NAME-OF-THE-LOG'}`;
  return {
    cause: `${cause}, and ${files.snapshot} is newer`,
    rescue: `mv -T --backup=t ${log} ${log}.old`,
  };
}

/** Renames a snapshot that may be the only copy of some writes. Call it before the start renews the stamp. */
export async function keepNewerSnapshot(
  site: Site,
  files: RedisFiles,
  setup: Setup,
  { followsLoss }: Launch,
): Promise<void> {
  const path = `${site.directory}/${files.snapshot}`;
  const snapshot = await setup.metadata(path);
  if (snapshot === null || !snapshot.isFile()) return;
  if (!followsLoss) {
    // The log was still on at the last stamp, so it has all that an earlier snapshot has.
    const marker = await setup.metadata(`${site.directory}/${MARKER}`);
    if (marker !== null && snapshot.mtimeMs <= marker.mtimeMs) return;
    if (!(await isNewerThanLog(snapshot, site, files, setup))) return;
  }
  if (await isConverted(path, setup)) return;
  // Mere suspicions share the second name, so that a regular SHUTDOWN cannot fill the disk.
  if (!followsLoss && (await setup.exists(`${path}${KEPT}`)))
    await setup.run('mv', '-T', path, `${path}${KEPT_LATER}`);
  else await setup.run('mv', '--backup=numbered', '-T', path, `${path}${KEPT}`);
}

/** @throws HoldfastError SERVICE_DATA_UNSUITABLE while a snapshot of `keepNewerSnapshot` exists */
export async function reportNewerSnapshot(
  site: Site,
  files: RedisFiles,
  setup: Setup,
): Promise<void> {
  for (const suffix of [KEPT, KEPT_LATER]) {
    const kept = `${site.directory}/${files.snapshot}${suffix}`;
    if ((await setup.metadata(kept)) === null) continue;
    throw unsuitable(
      `${kept} may have writes that Redis does not serve, if its log was off; ` +
        'remove that file, or restore it as docs/configure/redis.md says',
    );
  }
}

/** A snapshot has the keys of the moment at which its file was created. Some file systems keep no birth time. */
async function isNewerThanLog(snapshot: Stats, site: Site, files: RedisFiles, setup: Setup) {
  const log =
    (await setup.metadata(await currentLog(site, files, setup))) ??
    (await setup.metadata(`${site.directory}/${files.manifest}`));
  return (snapshot.birthtimeMs || snapshot.mtimeMs) >= (log?.mtimeMs ?? 0);
}
