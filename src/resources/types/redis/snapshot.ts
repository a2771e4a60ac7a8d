/**
 * Protects a snapshot that somebody has copied in, probably to restore it. Redis loads only its log, and would
 * overwrite that snapshot with its next one. So a start renames it, and the monitor says that it was not loaded.
 *
 * Reference: the auxiliary field `ctime` in Redis's rdb.c.
 */
import type { Site } from '../../service/port.ts';
import { type Setup, unsuitable } from '../../service/setup.ts';
import { filesOf } from './files.ts';

const NOT_LOADED = '.not-loaded';
/** The field's name with its length, and the code for the 32-bit integer that follows. */
const SAVED_AT = Buffer.from('\x05ctime\xc2', 'latin1');
/** Redis creates a new file for each snapshot, and writes the time into it at once, in whole seconds. */
const TOLERANCE_MS = 2_000;
/** A file system without birth times shows only when the snapshot was finished. */
const LONGEST_SAVE_MS = 600_000;

export async function keepForeignSnapshot(site: Site, setup: Setup): Promise<void> {
  const path = `${site.directory}/${(await filesOf(site, setup)).snapshot}`;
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
  if (isOwn) return;
  await setup.run('mv', '--backup=numbered', '-T', path, `${path}${NOT_LOADED}`);
}

/** @throws HoldfastError SERVICE_DATA_UNSUITABLE, unless the operator's own settings prefer the log too */
export async function reportKeptSnapshot(site: Site, setup: Setup): Promise<void> {
  const { snapshot, isLogEnabled } = await filesOf(site, setup);
  const kept = `${site.directory}/${snapshot}${NOT_LOADED}`;
  if (isLogEnabled || !(await setup.exists(kept))) return;
  throw unsuitable(
    `Redis serves its log, and not ${kept}; remove that file, or restore it as docs/service-data.md says`,
  );
}
