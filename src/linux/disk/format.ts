/**
 * Says what a disk contains, and makes a file system on it. The journal is small, because each failover waits for its
 * replay. An error makes ext4 read-only, which the monitor notices.
 *
 * Reference: mke2fs(8), mkfs.xfs(8), mkfs.gfs2(8), wipefs(8).
 */

import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { LONGEST_PROGRAM_MESSAGE, shortened } from '../../lib/shortened.ts';
import { run } from '../process/run.ts';

export const FILESYSTEMS = ['ext4', 'xfs', 'gfs2'] as const;
export type FilesystemType = (typeof FILESYSTEMS)[number];

export type Format = {
  readonly device: string;
  /** ext4, ext3, xfs, btrfs or gfs2. */
  readonly type: string;
  /** Default: a random one. */
  readonly uuid?: string | undefined;
  /** With gfs2: the lock table, `CLUSTER:VOLUME`. */
  readonly label: string | null;
  readonly bytes: number;
  /** gfs2 needs one for each node that mounts it. */
  readonly journals?: number;
};

const MIB = 1024 * 1024;
const GIB = 1024 * MIB;
const LEAST_GFS2_JOURNAL_MIB = 8;
const ZERO_CHECK_BYTES = MIB;
const LOOK_TIMEOUT_MS: Millis = 30_000;
/** A large disk is discarded first, which some arrays do slowly. */
const FORMAT_TIMEOUT_MS: Millis = 30 * 60_000;

/** The command overwrites without asking. Call `contentOf` first. */
export function formatCommand({
  device,
  type,
  label,
  bytes,
  uuid,
  journals = 1,
}: Format): readonly string[] {
  if (type === 'gfs2') {
    const journal = [
      '-j',
      String(journals),
      '-J',
      String(Math.max(LEAST_GFS2_JOURNAL_MIB, journalMib(bytes))),
    ];
    return ['mkfs.gfs2', '-q', '-O', '-p', 'lock_dlm', '-t', label ?? '', ...journal, device];
  }
  const named = label === null ? [] : ['-L', label];
  if (uuid !== undefined) named.push(...(type === 'xfs' ? ['-m', `uuid=${uuid}`] : ['-U', uuid]));
  if (type === 'btrfs') return ['mkfs.btrfs', '-q', '-f', ...named, device];
  if (type === 'xfs') return ['mkfs.xfs', '-q', '-f', '-l', 'size=64m', ...named, device];
  const journal = ['-J', `size=${journalMib(bytes)}`];
  const plain = ['-q', '-F', '-m', '0', '-e', 'remount-ro', '-E', 'lazy_journal_init=0'];
  return [`mkfs.${type}`, ...plain, ...journal, ...named, device];
}

/** mke2fs wants 1024 blocks at least, and half of the file system at most. */
function journalMib(bytes: number): number {
  if (bytes >= 8 * GIB) return 64;
  return bytes >= GIB ? 16 : 4;
}

/**
 * What the disk carries: the names of signatures, or `data` where there is none but the first MiB
 * is not zero; empty for a disk that was never used.
 *
 * @throws HoldfastError DEVICE_UNREADABLE, COMMAND_NOT_FOUND
 */
export async function contentOf(device: string, signal: AbortSignal): Promise<readonly string[]> {
  const bound = { signal, timeoutMs: LOOK_TIMEOUT_MS };
  const { status, stdout, stderr } = await run(['wipefs', '--no-act', '--parsable', device], bound);
  if (status !== 0) throw new HoldfastError('DEVICE_UNREADABLE', { device, detail: stderr.trim() });
  const lines = stdout.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  // Offset, UUID, label, type.
  const signatures = lines.map((line) => line.split(',').at(-1) ?? '');
  if (signatures.length > 0) return [...new Set(signatures)];
  return (await isZero(device)) ? [] : ['data'];
}

async function isZero(device: string): Promise<boolean> {
  try {
    const first = await buffer(createReadStream(device, { end: ZERO_CHECK_BYTES - 1 }));
    return first.every((byte) => byte === 0);
  } catch (cause) {
    throw new HoldfastError('DEVICE_UNREADABLE', { device }, { cause });
  }
}

/** @throws HoldfastError FORMAT_FAILED, COMMAND_NOT_FOUND, COMMAND_TIMED_OUT */
export async function format(what: Format, signal: AbortSignal): Promise<void> {
  const argv = formatCommand(what);
  const { status, stdout, stderr } = await run(argv, { signal, timeoutMs: FORMAT_TIMEOUT_MS });
  if (status === 0) return;
  const output = shortened(`${stdout}${stderr}`.trim(), LONGEST_PROGRAM_MESSAGE);
  throw new HoldfastError('FORMAT_FAILED', { command: argv.join(' '), status, said: output });
}

/** Bytes of a block device, or of a file. @throws HoldfastError DEVICE_UNREADABLE */
export async function sizeOf(device: string): Promise<number> {
  const bound = { timeoutMs: LOOK_TIMEOUT_MS };
  const { status, stdout } = await run(['blockdev', '--getsize64', device], bound);
  const bytes = Number(stdout.trim());
  if (status !== 0 || !Number.isSafeInteger(bytes)) {
    throw new HoldfastError('DEVICE_UNREADABLE', { device });
  }
  return bytes;
}
