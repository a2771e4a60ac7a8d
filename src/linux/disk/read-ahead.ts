/**
 * Reads the journal of an ext3 or ext4 into the page cache, while the mount replays it. The mount alone reads one
 * small piece at a time. Use it only on a fenced disk whose stale pages were dropped.
 *
 * It cannot read before the mount: ext4 sets the block size of the device twice, and each change empties the cache. So
 * this code sets the first size itself, and begins when it sees the second. It stops at the end of the log. Afterwards
 * it drops the pages, because journal writes bypass them.
 *
 * Reference: Linux fs/ext4/super.c (ext4_load_super), block/bdev.c (set_blocksize), fs/jbd2/recovery.c.
 */
import { once } from 'node:events';
import { type Clock, WITHDRAWN } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { type FileHandle, open, writeFile } from '../files.ts';
import { callInThreadPool, cLibrary } from '../native.ts';
import { kernelName } from './block-device.ts';
import { ioctl } from './sg-io.ts';
import { type Extent, readBlock } from './superblock.ts';

const PIECE_BYTES = 256 * 1024;
const AT_ONCE = 2;
/** A larger journal is replayed as it is: memory is not filled for it. */
const LIMIT_BYTES = 256 * 1024 * 1024;
/** EXT4_MIN_BLOCK_SIZE: what a mount sets first. */
const FIRST_BLOCK_BYTES = 1024;
const LOOK_EVERY_MS: Millis = 1;

/** linux/fs.h; both speak of a `size_t`, and BLKBSZGET writes an `int`. */
const BLKBSZGET = 0x8008_1270;
const BLKBSZSET = 0x4008_1271;
const SIZE_BYTES = 8;

/** POSIX_FADV_WILLNEED, POSIX_FADV_DONTNEED */
const WILL_NEED = 3;
const DO_NOT_NEED = 4;

/** Returns the result of `mount`. A failed read-ahead only makes the mount slower. */
export async function withJournalInMemory<T>(
  device: string,
  replay: readonly Extent[],
  clock: Clock,
  mount: () => Promise<T>,
): Promise<T> {
  const handle = replay.length === 0 ? null : await open(device, 'r').catch(() => null);
  if (handle === null) return await mount();
  await setBlockBytes(handle, FIRST_BLOCK_BYTES);
  const mounted = new AbortController();
  const reading = readBeside(mounted.signal, handle, device, replay, clock);
  reading.catch(() => {}).finally(() => handle.close()); // the mount reports real errors
  return await mount().finally(() => mounted.abort(WITHDRAWN));
}

async function readBeside(
  mounted: AbortSignal,
  handle: FileHandle,
  device: string,
  replay: readonly Extent[],
  clock: Clock,
): Promise<void> {
  const log = logOf(await readBlock(device, replay[0]?.offset ?? 0));
  if (log === null) return;
  while ((await blockBytesOf(handle)) < log.blockBytes && !mounted.aborted) {
    await clock.after(LOOK_EVERY_MS, mounted);
  }
  const pieces = piecesOf(turned(replay, log.startBytes));
  await Promise.all(Array.from({ length: AT_ONCE }, () => read(handle, pieces, log, mounted)));
  if (!mounted.aborted) await once(mounted, 'abort');
  for (const extent of replay) await advise(handle.fd, extent, DO_NOT_NEED);
}

/** Rotates the extents by `skipped` bytes, because the journal is a ring. */
export function turned(extents: readonly Extent[], skipped: number): readonly Extent[] {
  const before: Extent[] = [];
  const after: Extent[] = [];
  let left = skipped;
  for (const { offset, length } of extents) {
    const passed = Math.min(left, length);
    if (passed > 0) before.push({ offset, length: passed });
    if (passed < length) after.push({ offset: offset + passed, length: length - passed });
    left -= passed;
  }
  return [...after, ...before];
}

/** In order, so that the device may go on reading by itself. */
export function piecesOf(extents: readonly Extent[]): Extent[] {
  const bytes = extents.reduce((sum, { length }) => sum + length, 0);
  if (bytes > LIMIT_BYTES) return [];
  return extents.flatMap(({ offset, length }) =>
    Array.from({ length: Math.ceil(length / PIECE_BYTES) }, (_, i) => {
      const skipped = i * PIECE_BYTES;
      return { offset: offset + skipped, length: Math.min(PIECE_BYTES, length - skipped) };
    }),
  );
}

/** Until the log has ended, or the mount. */
async function read(
  handle: FileHandle,
  pieces: Extent[],
  log: Log,
  mounted: AbortSignal,
): Promise<void> {
  const buffer = Buffer.allocUnsafeSlow(PIECE_BYTES);
  while (!mounted.aborted) {
    const piece = pieces.shift();
    if (piece === undefined) return;
    // The kernel is told of all of it, or it would read in small pieces as well.
    await advise(handle.fd, piece, WILL_NEED);
    const { bytesRead } = await handle.read(buffer, 0, piece.length, piece.offset);
    if (showsEnd(buffer.subarray(0, bytesRead), log)) pieces.splice(0);
  }
}

function advise(fd: number, { offset, length }: Extent, advice: number): Promise<number> {
  return callInThreadPool('storage', cLibrary().posixFadvise, fd, offset, length, advice);
}

async function setBlockBytes({ fd }: FileHandle, bytes: number): Promise<void> {
  const size = Buffer.alloc(SIZE_BYTES);
  size.writeUInt32LE(bytes);
  await ioctl(fd, BLKBSZSET, size);
}

/** Infinite if the size is unknown, so that the caller does not wait. */
async function blockBytesOf({ fd }: FileHandle): Promise<number> {
  const size = Buffer.alloc(SIZE_BYTES);
  const status = await ioctl(fd, BLKBSZGET, size);
  return status < 0 ? Number.POSITIVE_INFINITY : size.readUInt32LE();
}

export type Log = {
  readonly blockBytes: number;
  /** From the beginning of the journal. */
  readonly startBytes: number;
  /** Of its first transaction; they are counted modulo 2³². */
  readonly sequence: number;
};

/** JBD2_MAGIC_NUMBER: descriptor, commit and revocation blocks begin with it, and both superblocks. */
const MAGIC = 0xc03b_3998;
/** Blocktype. */
const SUPERBLOCKS: readonly number[] = [3, 4];

/** From the journal's own superblock; null: that is none. */
export function logOf(block: Buffer): Log | null {
  if (block.readUInt32BE(0) !== MAGIC || !SUPERBLOCKS.includes(block.readUInt32BE(4))) return null;
  const blockBytes = block.readUInt32BE(0x0c);
  const startBytes = block.readUInt32BE(0x1c) * blockBytes;
  return { blockBytes, startBytes, sequence: block.readUInt32BE(0x18) };
}

/** Whether the log ends in `piece`. Blocks behind its end have older sequence numbers, or were never written. */
export function showsEnd(piece: Buffer, { blockBytes, sequence }: Log): boolean {
  // All zeros: never written. Comparing the piece with itself needs no second buffer.
  if (!piece[0] && piece.subarray(1).equals(piece.subarray(0, -1))) return true;
  for (let at = 0; at + blockBytes <= piece.length; at += blockBytes) {
    if (piece.readUInt32BE(at) !== MAGIC || SUPERBLOCKS.includes(piece.readUInt32BE(at + 4)))
      continue;
    if (((piece.readUInt32BE(at + 8) - sequence) | 0) < 0) return true;
  }
  return false;
}

const DEFAULT_READ_AHEAD_KIB = 128;

/**
 * Gives a whole device the kernel's usual read-ahead. dm-era calls its chunk the best size of a request, so the kernel
 * would read twice that ahead, also on each map above it. That is 512 MiB on a disk of 1 TiB.
 */
export async function resetReadAhead(device: string): Promise<void> {
  await writeFile(
    `/sys/block/${kernelName(device)}/queue/read_ahead_kb`,
    `${DEFAULT_READ_AHEAD_KIB}`,
  );
}
