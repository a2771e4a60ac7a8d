/**
 * A stamp is one block that tells who wrote it, and when. `stamper.c` writes them to an area of each LUN that lies
 * behind the file system. Each node has slots of its own, so no write of the next owner hides one of the last. Pure.
 */
import type { Millis } from '../../../../src/lib/ids.ts';

/** The area begins at this MiB of a LUN. */
export const AREA_MB = 1001;
export const AREA_AT: number = AREA_MB * 1024 * 1024;
export const BLOCK_BYTES = 4096;
const SLOTS_OF_A_NODE = 12;
const MAGIC = 'HFSTAMP2';

export type Stamp = {
  readonly epoch: number;
  readonly node: number;
  /** When it was given to the kernel, on the owner's own monotonic clock. */
  readonly guestMs: Millis;
};

export const areaBytes = (nodes: number): number => nodes * SLOTS_OF_A_NODE * BLOCK_BYTES;

/** Null: never written, or read in the middle of a write. */
export function readStamp(block: Buffer): Stamp | null {
  if (block.toString('latin1', 0, MAGIC.length) !== MAGIC) return null;
  const word = (at: number) => block.readInt32LE(at);
  const [epoch, node] = [word(8), word(12)];
  if (((epoch << 16) ^ node ^ word(16) ^ word(20)) !== word(24)) return null;
  return { epoch, node, guestMs: block.readDoubleLE(16) };
}
