/**
 * The log file of a resource's programs. It must not fill the daemon's disk, so a long file is copied to `NAME.1` and
 * truncated. Output between the copy and the truncation is lost.
 *
 * Reference: logrotate(8), copytruncate.
 */

import { dirname, join } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { withDeadline } from '../deadline.ts';
import {
  appendFile,
  constants,
  copyFile,
  mkdir,
  open,
  readdir,
  rm,
  stat,
  statfs,
  truncate,
} from '../files.ts';
import { SingleFlight } from '../single-flight.ts';

const MOST_BYTES = 64 * 1024 * 1024;
const shortening = new SingleFlight<void>();

/** Some programs end when they cannot print: on a full disk these would never start again. */
const LEAST_FREE_BYTES = 1024 * 1024;

/** A service matters more than its output, so a start does not wait longer for a frozen file system. */
const OPEN_LIMIT_MS: Millis = 2_000;
const preparing = new SingleFlight<LogState>();

export type LogState = {
  /** Why the file cannot be written; null if it can. */
  readonly problem: string | null;
  readonly bytes: number;
};

/** Makes the file. Answers within `OPEN_LIMIT_MS`, and never rejects. */
export function prepareLog(path: string, clock: Clock): Promise<LogState> {
  const unwritable = (why: unknown): LogState => ({ problem: String(why), bytes: 0 });
  const touch = async (): Promise<void> => {
    const file = await open(path, 'a', 0o640);
    file.close().catch(() => undefined); // nothing was written
  };
  // Each turn of the loop delays the start, so the usual case makes all calls at once.
  const look = () => Promise.all([stat(path), statfs(path), touch()]);
  const create = () => mkdir(dirname(path), { recursive: true, mode: 0o750 }).then(touch);
  const prepare = async (): Promise<LogState> => {
    const [{ size }, { bavail, bsize }] = await look().catch(() => create().then(look));
    const isFull = bavail * bsize < LEAST_FREE_BYTES;
    return isFull
      ? unwritable(`${dirname(path)} has no free space left`)
      : { problem: null, bytes: size };
  };
  return withDeadline({
    clock,
    timeoutMs: OPEN_LIMIT_MS,
    work: () => preparing.ask(path, () => prepare().catch(unwritable)),
    late: () => unwritable(`${dirname(path)} does not answer`),
  });
}

/** The end of what was printed since the file had `fromBytes`. Empty if the file cannot be read. */
export async function tailOf(path: string, fromBytes: number, mostBytes: number): Promise<string> {
  try {
    const { size } = await stat(path);
    const first = fromBytes <= size ? fromBytes : await endOfKept(path);
    return await textAt(path, Math.max(first, size - mostBytes), mostBytes);
  } catch {
    return ''; // the caller still learns how the program ended
  }
}

/** Where the new output begins in a file that has shrunk. What a cut has kept may be from an earlier program. */
async function endOfKept(path: string): Promise<number> {
  return (await textAt(path, 0, CUT.length)) === CUT ? CUT.length + KEPT_BYTES : 0;
}

async function textAt(path: string, start: number, mostBytes: number): Promise<string> {
  const file = await open(path, 'r');
  const reading = file.read(Buffer.alloc(mostBytes), 0, mostBytes, start);
  const { buffer, bytesRead } = await reading.finally(() => file.close());
  return buffer.toString('utf8', 0, bytesRead);
}

/** Begins each line of `addRemark`. */
const REMARK = 'holdfast: monitor: ';
const remarking = new SingleFlight<void>();
/** By path. A probe that fails repeats itself each second. */
const lastRemarks = new Map<string, string>();

/** Adds what a probe has printed, unless it repeats itself or the disk is still busy. Never rejects. */
export async function addRemark(path: string, text: string): Promise<void> {
  if (text === '' || lastRemarks.get(path) === text) return;
  const lines = text.split('\n').map((line) => `${REMARK}${line}\n`);
  const append = async () => {
    await mkdir(dirname(path), { recursive: true, mode: 0o750 });
    await appendFile(path, lines.join(''), { mode: 0o640 });
    lastRemarks.set(path, text);
  };
  await remarking.ask(path, () => append().catch(() => {})); // The disk is full or read-only.
}

/** Leaves what the programs themselves have printed. */
export function withoutRemarks(output: string): string {
  return output.replace(new RegExp(`${REMARK}[^\\n]*\\n?`, 'g'), '');
}

/** Keeps it below its bound; resolves when that is done, and never rejects. */
export async function boundLog(path: string, mostBytes: number = MOST_BYTES): Promise<void> {
  await shortening.ask(
    path,
    () => shorten(path, mostBytes).catch(() => undefined), // it is missing or read-only
  );
}

async function shorten(path: string, mostBytes: number): Promise<void> {
  if ((await stat(path)).size <= mostBytes) return;
  const older = `${path}.1`;
  // No free space for both: the newer part is the one to lose, before the disk is full.
  await copyFile(path, older, constants.COPYFILE_FICLONE).catch(() => rm(older, { force: true }));
  await truncate(path, 0);
}

const KEPT_BYTES = 16 * 1024;
const CUT = 'holdfast: earlier output was deleted, because the disk was almost full\n';

/** For a disk that is almost full: a log that is large beside the free space keeps only its end. Never rejects. */
export async function cutLogs(directory: string, freeBytes: number): Promise<void> {
  const mostBytes = Math.max(4 * KEPT_BYTES, freeBytes / 4);
  const found = await readdir(directory, { recursive: true, withFileTypes: true }).catch(() => []);
  for (const file of found.filter((entry) => entry.isFile() && /\.log(\.1)?$/.test(entry.name))) {
    // The file may be gone, or its program may have taken the space again.
    await cut(join(file.parentPath, file.name), mostBytes).catch(() => undefined);
  }
}

async function cut(path: string, mostBytes: number): Promise<void> {
  if ((await stat(path)).size <= mostBytes) return;
  const end = await tailOf(path, 0, KEPT_BYTES);
  await truncate(path, 0);
  await appendFile(path, CUT + end);
}

const SWEEP_EVERY_MS = 3_600_000;
/** An operator may want to read why a deleted group failed. */
const KEPT_MS = 24 * 3_600_000;

/** Each hour, removes the folders of deleted groups after a day without output. Returns the function that ends this. */
export function sweepLogs(directory: string, isWanted: (folder: string) => boolean): () => void {
  const sweep = () => void removeOldLogs(directory, isWanted);
  const timer = setInterval(sweep, SWEEP_EVERY_MS).unref();
  return () => clearInterval(timer);
}

async function removeOldLogs(
  directory: string,
  isWanted: (folder: string) => boolean,
): Promise<void> {
  const remove = async (name: string): Promise<void> => {
    const folder = join(directory, name);
    const files = await Promise.all(
      (await readdir(folder)).map((file) => stat(join(folder, file))),
    );
    const isOld = files.every(({ mtimeMs }) => Date.now() - mtimeMs > KEPT_MS);
    if (isOld) await rm(folder, { recursive: true });
  };
  const names = await readdir(directory).catch(() => []);
  // After an error, the next sweep tries again.
  for (const name of names.filter((candidate) => !isWanted(candidate)))
    await remove(name).catch(() => {});
}
