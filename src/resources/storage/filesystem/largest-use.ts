/**
 * Finds what takes most of a file system, so that nobody deletes a database's log to make space.
 *
 * It knows a log by its files, and not by the type of a resource. So it also finds that of a database in a container
 * or a unit. It asks no server, because a server on a full disk is usually down.
 *
 * Reference: du(1); PostgreSQL's `ReplicationSlotOnDisk` in slot.c, and `XLogFileName` in xlog_internal.h.
 */
import { endianness } from 'node:os';
import { dirname, join, relative } from 'node:path';
import type { Millis } from '../../../lib/ids.ts';
import type { SpaceUse } from '../../../lib/space-use.ts';
import { lstat, readdir } from '../../../linux/files.ts';
import { pin, pinDirectory, readPinnedBytes } from '../../../linux/host/trusted-path.ts';
import { run } from '../../../linux/process/run.ts';

export type Survey = {
  readonly directory: string;
  readonly unit: 'bytes' | 'inodes';
  /** In that unit, as statfs(2) counts it. */
  readonly used: number;
  readonly signal: AbortSignal;
};

/** A file system with millions of files takes longer, and gets no answer. */
const SURVEY_MS: Millis = 10_000;
/** A directory with a smaller share of the used space is not worth naming. */
const LEAST_SHARE = 0.25;
/** More people can read a status than the files, and deeper names may be those of users. */
const NAMED_LEVELS = 2;
const MOST_FILES = 1_000;
const SEGMENT = /^[0-9A-F]{24}$/;
/** Where `restart_lsn` lies in the file `state` of a slot, and its size. */
const RESTART_LSN = { at: 96, bytes: 8 };

/** Null: nothing stands out. @throws if `du` does not end in time, or the signal aborts */
export async function largestUse(survey: Survey): Promise<SpaceUse | null> {
  const sizes = await largeEntries(survey);
  const total = sizes.get('') ?? survey.used;
  const path = deepestIn(sizes, '');
  const size = sizes.get(path) ?? total;
  const percentOf = (part: number) => Math.min(100, Math.round((100 * part) / total));
  const place = join(survey.directory, path);
  const names = survey.unit === 'bytes' ? await namesIn(place) : [];
  if (names.includes('archive_status'))
    return { percent: percentOf(size), ...(await keeperOfWal(place, names)) };
  const logged = await binaryLogBytes(place, names);
  if (logged > size / 2) return { kind: 'binary-log', percent: percentOf(logged) };
  if (path === '') return null;
  const named = path.split('/').slice(0, NAMED_LEVELS).join('/');
  const percent = percentOf(sizes.get(named) ?? size);
  return { kind: 'path', percent, path: named.replace(/[^ -~]/g, '?') };
}

/** By the path below the mount point. */
async function largeEntries({ directory, unit, used, signal }: Survey) {
  await using top = await pinDirectory(directory);
  const count = unit === 'bytes' ? '--block-size=1' : '--inodes';
  const least = `--threshold=${Math.ceil(used * LEAST_SHARE)}`;
  // Its status is 1 if a file has vanished meanwhile.
  const argv = ['du', '--one-file-system', '--all', '--null', count, least, top.handle];
  const { stdout } = await run(argv, { signal, timeoutMs: SURVEY_MS });
  const lines = stdout.split('\0').map((line) => /^(\d+)\t(.*)$/s.exec(line));
  return new Map(
    lines.flatMap((line) => (line ? [[relative(top.handle, line[2] ?? ''), Number(line[1])]] : [])),
  );
}

/** Follows the largest entry of each directory. */
function deepestIn(sizes: ReadonlyMap<string, number>, directory: string): string {
  const [largest] = [...sizes]
    .filter(([path]) => path !== '' && dirname(path) === (directory || '.'))
    .sort(([, a], [, b]) => b - a);
  return largest === undefined ? directory : deepestIn(sizes, largest[0]);
}

/** Empty if it is no directory. */
async function namesIn(directory: string): Promise<readonly string[]> {
  try {
    await using pinned = await pinDirectory(directory);
    return await readdir(pinned.handle);
  } catch {
    return [];
  }
}

/** The archive or a slot counts if it keeps at least half of the segments. */
async function keeperOfWal(directory: string, names: readonly string[]) {
  const segments = names.filter((name) => SEGMENT.test(name));
  const marks = await namesIn(join(directory, 'archive_status'));
  if (marks.filter((name) => name.endsWith('.ready')).length > segments.length / 2)
    return { kind: 'unarchived' } as const;
  const [oldest] = await slotsIn(join(dirname(directory), 'pg_replslot'));
  if (oldest === undefined || segments[0] === undefined) return { kind: 'wal' } as const;
  const segmentBytes = BigInt((await lstat(join(directory, segments[0]))).size);
  const endOf = (name: string) =>
    (BigInt(`0x${name.slice(8, 16)}`) << 32n) + (BigInt(`0x${name.slice(16)}`) + 1n) * segmentBytes;
  const kept = segments.filter((name) => endOf(name) > oldest.lsn);
  if (kept.length <= segments.length / 2) return { kind: 'wal' } as const;
  return { kind: 'slot', slot: oldest.slot } as const;
}

/** The slots that keep WAL, with the position that the last checkpoint has saved. Oldest first. */
async function slotsIn(directory: string) {
  const names = (await namesIn(directory)).filter((name) => /^\w{1,63}$/.test(name));
  const slots = [];
  for (const slot of names.slice(0, MOST_FILES)) {
    const lsn = await restartLsnIn(join(directory, slot, 'state')).catch(() => 0n);
    if (lsn > 0n) slots.push({ slot, lsn });
  }
  return slots.sort((a, b) => Number(a.lsn - b.lsn));
}

async function restartLsnIn(path: string): Promise<bigint> {
  await using file = await pin(path);
  const state = await readPinnedBytes(file, RESTART_LSN.at + RESTART_LSN.bytes);
  return state[`readBigUInt64${endianness()}`](RESTART_LSN.at);
}

/** MariaDB and MySQL list the files NAME.000001 and so on in NAME.index. */
async function binaryLogBytes(directory: string, names: readonly string[]): Promise<number> {
  const indexes = new Set(names.filter((name) => name.endsWith('.index')));
  const isLog = (name: string) =>
    /(?<!relay-bin)\.\d{6,}$/.test(name) && indexes.has(name.replace(/\d+$/, 'index'));
  let bytes = 0;
  for (const name of names.filter(isLog).slice(0, MOST_FILES))
    bytes += (await lstat(join(directory, name))).size;
  return bytes;
}
