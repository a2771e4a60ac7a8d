/**
 * Reads the metadata of dm-era: which chunks were written in which era? `era_invalidate` before 1.3.3 can leave chunks
 * out, so Holdfast reads the blocks itself. Any doubt is an error, and leads to a full copy.
 *
 * dm-era keeps a bitmap for the present era, and a tree of bitmaps for earlier ones. In the background, it moves those
 * into an array with the last era of each chunk. So a chunk may be named in any of the three.
 *
 * Reference: Linux drivers/md/dm-era-target.c, persistent-data/dm-btree-internal.h and dm-array.c.
 */
import { failure, type Result, success } from '../lib/result.ts';

export const ERA_BLOCK_BYTES = 4_096;

const SALT = { superblock: 146_538_381, node: 121_107, array: 595_846_735 } as const;
const SUPERBLOCK = {
  version: 40,
  chunks: 180,
  era: 184,
  bitmap: 192,
  bitmaps: 200,
  eras: 208,
} as const;
const NODE = {
  flags: 4,
  count: 16,
  capacity: 20,
  valueBytes: 24,
  keys: 32,
  isInternal: 1,
} as const;
const ARRAY = { count: 8, valueBytes: 12, values: 24 } as const;
/** A tree in 2 MiB is never deeper, so this ends a circle. */
const DEEPEST = 4;

export type Damaged = { readonly code: 'MIRROR_METADATA_DAMAGED'; readonly detail: string };

/** Null: the first block is no superblock of dm-era. */
export function eraOf(metadata: Uint8Array): number | null {
  const head = blockOf(metadata, 0, 'superblock');
  return head !== null && u32(head, SUPERBLOCK.version) === 1 ? u32(head, SUPERBLOCK.era) : null;
}

/** The chunks that were written in era `mark` or later. Nothing may write to the metadata while they are read. */
export function chunksWrittenSince(
  metadata: Uint8Array,
  mark: number,
  chunks: number,
): Result<readonly number[], Damaged> {
  const head = blockOf(metadata, 0, 'superblock');
  if (head === null || (eraOf(metadata) ?? -1) < mark)
    return damaged('its superblock is missing or too old');
  if (u32(head, SUPERBLOCK.chunks) !== chunks) return damaged('it is for another size');
  const earlier = entriesOf(metadata, u64(head, SUPERBLOCK.bitmaps));
  const eras = arrayOf(metadata, u64(head, SUPERBLOCK.eras));
  if (earlier === null || eras === null || eras.length < 4 * chunks)
    return damaged('a block is unreadable');
  const present = u64(head, SUPERBLOCK.bitmap);
  const roots = earlier.filter(({ key }) => key >= mark).map(({ value }) => u64(value, 4));
  const bitmaps = [...roots, ...(present === 0 ? [] : [present])].map((root) =>
    arrayOf(metadata, root),
  );
  if (bitmaps.some((bitmap) => 8 * (bitmap?.length ?? 0) < chunks))
    return damaged('a bitmap is unreadable');
  const isWritten = (chunk: number) =>
    u32(eras, 4 * chunk) >= mark ||
    bitmaps.some((bitmap) => ((bitmap?.[chunk >> 3] ?? 0) >> (chunk & 7)) & 1);
  return success(Array.from({ length: chunks }, (_, chunk) => chunk).filter(isWritten));
}

function damaged(why: string) {
  return failure<Damaged>({ code: 'MIRROR_METADATA_DAMAGED', detail: `the era metadata: ${why}` });
}

type Entry = { readonly key: number; readonly value: Uint8Array };

/** The leaves of a B-tree, in order. Null: a block is damaged. */
function entriesOf(metadata: Uint8Array, root: number, depth = 0): readonly Entry[] | null {
  const node = blockOf(metadata, root, 'node');
  if (node === null || depth > DEEPEST) return null;
  const [count, valueBytes] = [u32(node, NODE.count), u32(node, NODE.valueBytes)];
  const valuesAt = NODE.keys + 8 * u32(node, NODE.capacity);
  if (valueBytes < 8 || valuesAt + count * valueBytes > ERA_BLOCK_BYTES) return null;
  const entries = Array.from({ length: count }, (_, index) => ({
    key: u64(node, NODE.keys + 8 * index),
    value: node.subarray(valuesAt + index * valueBytes),
  }));
  if ((u32(node, NODE.flags) & NODE.isInternal) === 0) return entries;
  const below = entries.map(({ value }) => entriesOf(metadata, u64(value, 0), depth + 1));
  return below.includes(null) ? null : below.flatMap((some) => some ?? []);
}

/** An array is a tree of blocks. Null: a block is damaged. */
function arrayOf(metadata: Uint8Array, root: number): Uint8Array | null {
  const bytes: number[] = [];
  const entries = entriesOf(metadata, root);
  for (const { value } of entries ?? []) {
    const block = blockOf(metadata, u64(value, 0), 'array');
    if (block === null) return null;
    const length = u32(block, ARRAY.count) * u32(block, ARRAY.valueBytes);
    bytes.push(...block.subarray(ARRAY.values, ARRAY.values + length));
  }
  return entries && Uint8Array.from(bytes);
}

function blockOf(metadata: Uint8Array, number: number, kind: keyof typeof SALT): Uint8Array | null {
  const block = metadata.subarray(number * ERA_BLOCK_BYTES, (number + 1) * ERA_BLOCK_BYTES);
  if (block.length < ERA_BLOCK_BYTES) return null;
  return (crc32c(block.subarray(4)) ^ SALT[kind]) >>> 0 === u32(block, 0) ? block : null;
}

const CRC_TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f6_3b78 : 0);
  return crc;
});

/** As the kernel computes it: the result is not inverted. */
function crc32c(bytes: Uint8Array): number {
  let crc = -1;
  for (const byte of bytes) crc = (CRC_TABLE[(crc ^ byte) & 0xff] ?? 0) ^ (crc >>> 8);
  return crc;
}

const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
const u32 = (bytes: Uint8Array, at: number) => viewOf(bytes).getUint32(at, true);
const u64 = (bytes: Uint8Array, at: number) => Number(viewOf(bytes).getBigUint64(at, true));
