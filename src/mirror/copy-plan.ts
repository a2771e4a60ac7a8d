/**
 * Decides what a copy covers, and tells dm-mirror in the form of its own log: a header, and one bit for each region
 * that is in sync. dm-mirror keeps that log up to date, so it also shows how far the copy has come.
 *
 * Reference: Linux drivers/md/dm-log.c.
 */
import type { Differences } from '../cluster/mirror.ts';
import { chunkCount, type Geometry } from './geometry.ts';

const MAGIC = 0x4d69_5272;
const VERSION = 2;
const BITS_AT = 1_024;
const BLOCK_BYTES = 4_096;

function regionCount({ dataBytes, regionBytes }: Geometry): number {
  return Math.ceil(dataBytes / regionBytes);
}

export function planBytes(geometry: Geometry): number {
  return BLOCK_BYTES * Math.ceil((BITS_AT + regionCount(geometry) / 8 + 8) / BLOCK_BYTES);
}

/** `writtenSince` names the chunks that were written in an era or later. */
export function chunksToCopy(
  geometry: Geometry,
  { mark, backlog }: Differences,
  writtenSince: (era: number) => readonly number[],
): readonly number[] {
  const all = Array.from({ length: chunkCount(geometry) }, (_, chunk) => chunk);
  if (mark === null) return all;
  if (backlog === null) return writtenSince(mark);
  const firstUncopied = Math.floor(backlog.fromBytes / geometry.chunkBytes);
  const older = backlog.since === null ? all : writtenSince(backlog.since);
  return [
    ...writtenSince(mark).filter((chunk) => chunk < firstUncopied),
    ...older.filter((chunk) => chunk >= firstUncopied),
  ];
}

export function copyPlan(geometry: Geometry, chunks: readonly number[]): Uint8Array {
  const { chunkBytes, regionBytes } = geometry;
  const regions = regionCount(geometry);
  const log = new Uint8Array(planBytes(geometry));
  const header = new DataView(log.buffer);
  for (const [index, word] of [MAGIC, VERSION, regions].entries())
    header.setUint32(4 * index, word, true);
  const wanted = new Set(chunks);
  for (let region = 0; region < regions; region += 1) {
    const at = BITS_AT + (region >> 3);
    if (!wanted.has(Math.floor((region * regionBytes) / chunkBytes)))
      log[at] = (log[at] ?? 0) | (1 << (region & 7));
  }
  return log;
}

/** The offset in the data before which each region is in sync. A region that is being written is not in sync. */
export function copiedBytesIn(geometry: Geometry, log: Uint8Array): number {
  const regions = regionCount(geometry);
  let region = 0;
  while (region < regions && ((log[BITS_AT + (region >> 3)] ?? 0) >> (region & 7)) & 1) region += 1;
  return Math.min(region * geometry.regionBytes, geometry.dataBytes);
}
