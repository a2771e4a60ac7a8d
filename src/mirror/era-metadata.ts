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
import { chunkCount, type Geometry } from './geometry.ts';

export const ERA_BLOCK_BYTES = 4_096;

const SALT = { superblock: 146_538_381, node: 121_107, array: 595_846_735 } as const;
const SUPERBLOCK = {
  version: 40,
  blocks: 44,
  usedBlocks: 52,
  chunkSectors: 172,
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
const SECTOR_BYTES = 512;
/** The rest must have room for a second copy of the array, and for the bitmaps of a few more eras. */
const CROWDED_SHARE = 5 / 8;

export type Damaged = { readonly code: 'MIRROR_METADATA_DAMAGED'; readonly detail: string };

/** Null: the first block is no superblock of dm-era. */
export function eraOf(metadata: Uint8Array): number | null {
  const head = blockOf(metadata, 0, 'superblock');
  return head !== null && u32(head, SUPERBLOCK.version) === 1 ? u32(head, SUPERBLOCK.era) : null;
}

/** So many bitmaps wait for their move into the array that a new era might fill the metadata. Reads one block. */
export function isCrowded(metadata: Uint8Array): boolean {
  const head = blockOf(metadata, 0, 'superblock');
  if (head === null) return false;
  return u64(head, SUPERBLOCK.usedBlocks) > CROWDED_SHARE * u64(head, SUPERBLOCK.blocks);
}

/** By chunk: the last era in which it was written, or 0. Nothing may write to the metadata while they are read. */
export function lastWrites(metadata: Uint8Array, geometry: Geometry): Result<Uint32Array, Damaged> {
  const head = blockOf(metadata, 0, 'superblock');
  const era = eraOf(metadata);
  if (head === null || era === null) return damaged('its superblock is missing');
  const chunks = chunkCount(geometry);
  const chunkBytes = u32(head, SUPERBLOCK.chunkSectors) * SECTOR_BYTES;
  if (u32(head, SUPERBLOCK.chunks) !== chunks || chunkBytes !== geometry.chunkBytes)
    return damaged('it is for another size');
  const earlier = entriesOf(metadata, u64(head, SUPERBLOCK.bitmaps));
  const array = arrayOf(metadata, u64(head, SUPERBLOCK.eras));
  if (earlier === null || array === null || array.length < 4 * chunks)
    return damaged('a block is unreadable');
  const view = viewOf(array);
  const eras = new Uint32Array(chunks).map((_, chunk) => view.getUint32(4 * chunk, true));
  const roots = earlier.map(({ key, value }) => ({ era: key, root: u64(value, 4) }));
  const present = u64(head, SUPERBLOCK.bitmap);
  for (const written of present === 0 ? roots : [...roots, { era, root: present }]) {
    const bitmap = arrayOf(metadata, written.root);
    if (bitmap === null || 8 * bitmap.length < chunks) return damaged('a bitmap is unreadable');
    for (let chunk = 0; chunk < chunks; chunk += 1)
      if (((bitmap[chunk >> 3] ?? 0) >> (chunk & 7)) & 1)
        eras[chunk] = Math.max(eras[chunk] ?? 0, written.era);
  }
  return success(eras);
}

/** The chunks that were written in era `mark` or later. */
export function chunksWrittenSince(
  metadata: Uint8Array,
  mark: number,
  geometry: Geometry,
): Result<readonly number[], Damaged> {
  const eras = lastWrites(metadata, geometry);
  if (!eras.ok) return eras;
  if ((eraOf(metadata) ?? 0) < mark) return damaged('its superblock is too old');
  const chunks: number[] = [];
  eras.value.forEach((era, chunk) => {
    if (era >= mark) chunks.push(chunk);
  });
  return success(chunks);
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
  const entries = entriesOf(metadata, root);
  if (entries === null) return null;
  const bytes = new Uint8Array(entries.length * ERA_BLOCK_BYTES);
  let length = 0;
  for (const { value } of entries) {
    const block = blockOf(metadata, u64(value, 0), 'array');
    if (block === null) return null;
    const end = ARRAY.values + u32(block, ARRAY.count) * u32(block, ARRAY.valueBytes);
    const values = block.subarray(ARRAY.values, end);
    bytes.set(values, length);
    length += values.length;
  }
  return bytes.subarray(0, length);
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
export function crc32c(bytes: Uint8Array): number {
  let crc = -1;
  for (const byte of bytes) crc = (CRC_TABLE[(crc ^ byte) & 0xff] ?? 0) ^ (crc >>> 8);
  return crc;
}

const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
const u32 = (bytes: Uint8Array, at: number) => viewOf(bytes).getUint32(at, true);
const u64 = (bytes: Uint8Array, at: number) => Number(viewOf(bytes).getBigUint64(at, true));
