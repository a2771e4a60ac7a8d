/**
 * Sees the stamps land on a LUN. It reads the image file behind the target, on the host. So it asks neither the target
 * nor an initiator, and a frozen one can hide nothing.
 *
 * For each new stamp it keeps when it was seen, and when its slot was last seen without it. A stamp that is overwritten
 * between two looks is not seen. Its writer goes on, so the next one is.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import type { Lab } from '../lab.ts';
import type { Landing } from './record.ts';
import { AREA_AT, areaBytes, BLOCK_BYTES, readStamp } from './stamp.ts';

export class Landings {
  readonly #lun: number;
  readonly #file: number;
  readonly #area: Buffer;
  readonly #before: Buffer;
  #lookedAt = 0;

  constructor(lab: Lab, lun: number) {
    this.#lun = lun;
    this.#file = openSync(join(lab.directory, 'disks', `lun${lun}`), 'r');
    this.#area = Buffer.alloc(areaBytes(lab.nodes.length));
    this.#before = Buffer.alloc(this.#area.length);
  }

  /** The stamps that have landed since the last look. */
  look(): readonly Landing[] {
    const notBefore = this.#lookedAt;
    this.#lookedAt = Date.now();
    readSync(this.#file, this.#area, 0, this.#area.length, AREA_AT);
    if (this.#area.equals(this.#before)) return [];
    const seenAt = Date.now() + 1; // The clock rounds down.
    const landings: Landing[] = [];
    for (let at = 0; at < this.#area.length; at += BLOCK_BYTES) {
      const block = this.#area.subarray(at, at + BLOCK_BYTES);
      const before = this.#before.subarray(at, at + BLOCK_BYTES);
      const stamp = readStamp(block);
      if (stamp === null || block.equals(before)) continue;
      block.copy(before);
      landings.push({ lun: this.#lun, stamp, notBefore, seenAt });
    }
    return landings;
  }

  close(): void {
    closeSync(this.#file);
  }
}
