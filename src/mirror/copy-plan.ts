/**
 * Tells dm-mirror what to copy, in the form of its own log: a header, and one bit for each region that is in sync.
 * Reference: Linux drivers/md/dm-log.c.
 */
import type { Geometry } from './geometry.ts';

const MAGIC = 0x4d69_5272;
const VERSION = 2;
const BITS_AT = 1_024;
const BLOCK_BYTES = 4_096;

export function chunkCount({ dataBytes, chunkBytes }: Geometry): number {
  return Math.ceil(dataBytes / chunkBytes);
}

/** The era metadata are always copied, because they do not note their own changes. */
export function copyPlan(geometry: Geometry, chunks: readonly number[] | 'all'): Uint8Array {
  const { dataBytes, mirroredBytes, chunkBytes, regionBytes } = geometry;
  const regions = Math.ceil(mirroredBytes / regionBytes);
  const log = new Uint8Array(BLOCK_BYTES * Math.ceil((BITS_AT + regions / 8 + 8) / BLOCK_BYTES));
  const header = new DataView(log.buffer);
  for (const [index, word] of [MAGIC, VERSION, regions].entries())
    header.setUint32(4 * index, word, true);
  if (chunks === 'all') return log;
  const written = new Set(chunks);
  for (let region = 0; (region + 1) * regionBytes <= dataBytes; region += 1) {
    const at = BITS_AT + (region >> 3);
    if (!written.has(Math.floor((region * regionBytes) / chunkBytes)))
      log[at] = (log[at] ?? 0) | (1 << (region & 7));
  }
  return log;
}
