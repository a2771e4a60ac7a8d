/**
 * The ledger's storage on the emulated disk: a run of blocks, each holding whole records (as
 * `record-lines.ts` encodes them). The last block is written again until it is full, which is safe because a
 * block is written whole or not at all; it is flushed before anybody is told. The first empty block ends
 * the ledger. A reservation conflict comes back as an error of `append`.
 */

import { BLOCK_BYTES } from '../../fencing/devices/emulated/wire.ts';
import type { EmulatedDisk } from '../disk/disk.ts';
import { decode, encode } from './record-lines.ts';
import type { LedgerRecord, RecordStore } from './record-store.ts';

/** The first block belongs to whoever labels the disk; the probe of a path reads it. */
const FIRST_BLOCK = 1;

export class BlockStore implements RecordStore {
  readonly #disk: EmulatedDisk;
  readonly #timeoutMs: number;
  /** The last block, and what is in it. */
  #last = FIRST_BLOCK;
  #filled: readonly LedgerRecord[] = [];

  constructor(disk: EmulatedDisk, timeoutMs: number) {
    this.#disk = disk;
    this.#timeoutMs = timeoutMs;
  }

  async readAll(): Promise<readonly LedgerRecord[]> {
    const all: LedgerRecord[] = [];
    for (let block = FIRST_BLOCK; ; block += 1) {
      const { records } = decode(await this.#read(block));
      if (records.length === 0) return all;
      all.push(...records);
      this.#last = block;
      this.#filled = records;
    }
  }

  async append(records: readonly LedgerRecord[]): Promise<void> {
    const blocks = intoBlocks([...this.#filled, ...records]);
    for (const [at, block] of blocks.entries()) {
      if (at > 0) this.#last += 1;
      this.#filled = block;
      await this.#disk.writeBlock(this.#last, Buffer.concat(block.map(encode)), this.#limit());
    }
    await this.#disk.flush(this.#limit());
  }

  async close(): Promise<void> {
    this.#disk.close();
  }

  /** Behind the end of the disk lies nothing either. */
  async #read(block: number): Promise<Buffer> {
    try {
      return await this.#disk.readBlock(block, this.#limit());
    } catch (error) {
      if (error instanceof RangeError) return Buffer.alloc(0);
      throw error;
    }
  }

  #limit(): AbortSignal {
    return AbortSignal.timeout(this.#timeoutMs);
  }
}

/** Whole records only; a record that is larger than a block is an error of its sender. */
export function intoBlocks(records: readonly LedgerRecord[]): readonly (readonly LedgerRecord[])[] {
  const blocks: LedgerRecord[][] = [];
  let room = 0;
  for (const record of records) {
    const { length } = encode(record);
    if (length > BLOCK_BYTES) throw new Error(`a record of ${length} bytes`);
    if (length > room) {
      blocks.push([]);
      room = BLOCK_BYTES;
    }
    blocks.at(-1)?.push(record);
    room -= length;
  }
  return blocks;
}
