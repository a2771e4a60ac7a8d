/**
 * Protects a snapshot that somebody has brought. Redis loads only its log, and would overwrite that snapshot with its
 * next one. Without a log, the snapshot becomes the log. Beside a log, a start renames it, and the monitor says that it
 * was not loaded.
 *
 * Reference: the auxiliary field `ctime` in Redis's rdb.c.
 */

import { syncArgv } from '../../../linux/process/portable-commands.ts';
import type { Site } from '../port.ts';
import { DRAFT, type Setup, unsuitable } from '../setup.ts';
import type { RedisFiles } from './files.ts';
import { redisTool } from './installed.ts';

const CONVERTED = '.converted';
const NOT_LOADED = '.not-loaded';
/** The field's name with its length, and the code for the 32-bit integer that follows. */
const SAVED_AT = Buffer.from('\x05ctime\xc2', 'latin1');
/** Redis creates a new file for each snapshot, and writes the time into it at once, in whole seconds. */
const TOLERANCE_MS = 2_000;
/** A file system without birth times shows only when the snapshot was finished. */
const LONGEST_SAVE_MS = 600_000;

/** @throws HoldfastError SERVICE_DATA_UNSUITABLE if the snapshot is damaged, or from a newer Redis */
export async function vetSnapshot(path: string, site: Site, setup: Setup): Promise<void> {
  const { status, stdout } = await setup.ask(redisTool(site, 'check-rdb'), path);
  const error = /RDB ERROR DETECTED.*\n(.*)/.exec(stdout)?.[1];
  // The tool also prints the scripts that clients have stored.
  if (status === 0 || error === undefined) return;
  throw unsuitable(`${path}: ${error}; install the Redis that wrote it, or use another backup`);
}

/** A snapshot is a valid beginning of a log. It also gets a second name, under which it outlives the next snapshot. */
export async function convertSnapshot(
  paths: Readonly<Record<'snapshot' | 'log', string>>,
  setup: Setup,
): Promise<void> {
  const { snapshot, log } = paths;
  if (!(await isConverted(snapshot, setup))) {
    await setup.run('ln', '--backup=numbered', '-T', snapshot, `${snapshot}${CONVERTED}`);
  }
  await setup.run('install', '-Tm640', snapshot, `${log}${DRAFT}`);
  await setup.run(...syncArgv('contents', `${log}${DRAFT}`));
  await setup.run('mv', '-T', `${log}${DRAFT}`, log);
}

export const isConverted = (snapshot: string, setup: Setup) =>
  setup.succeeds('test', snapshot, '-ef', `${snapshot}${CONVERTED}`);

export async function keepForeignSnapshot(
  site: Site,
  files: RedisFiles,
  setup: Setup,
): Promise<void> {
  const path = `${site.directory}/${files.snapshot}`;
  const file = await setup.metadata(path);
  if (file === null || !file.isFile()) return;
  // A file that Redis's user cannot read is not from Redis either.
  const { stdout } = await setup.ask('od', '-An', '-vtx1', '-N128', path);
  const header = Buffer.from(stdout.replace(/\s/g, ''), 'hex');
  const at = header.subarray(0, -4).indexOf(SAVED_AT);
  const savedMs = at < 0 ? 0 : header.readUInt32LE(at + SAVED_AT.length) * 1_000;
  const isOwn =
    file.birthtimeMs > 0
      ? Math.abs(file.birthtimeMs - savedMs) < TOLERANCE_MS
      : file.ctimeMs - savedMs < LONGEST_SAVE_MS;
  if (isOwn || (await isConverted(path, setup))) return;
  await setup.run('mv', '--backup=numbered', '-T', path, `${path}${NOT_LOADED}`);
}

/** @throws HoldfastError SERVICE_DATA_UNSUITABLE, unless the operator's own settings prefer the log too */
export async function reportKeptSnapshot(
  site: Site,
  files: RedisFiles,
  setup: Setup,
): Promise<void> {
  const { snapshot, isLogEnabled } = files;
  const kept = `${site.directory}/${snapshot}${NOT_LOADED}`;
  if (isLogEnabled || !(await setup.exists(kept))) return;
  throw unsuitable(
    `Redis serves its log, and not ${kept}; remove that file, or restore it as docs/configure/redis.md says`,
  );
}
