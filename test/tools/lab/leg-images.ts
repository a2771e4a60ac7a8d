/** Snapshots of a guest's local disks, as a hypervisor takes and restores them: on the host, unseen by the guest. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Generation } from '../../../src/cluster/mirror-generation.ts';
import { decodeGeneration, GENERATION_AT, LABEL_BLOCK_BYTES } from '../../../src/mirror/label.ts';
import type { Lab, Machine } from './lab.ts';
import { localImage } from './local-disks.ts';

export class LegImage {
  readonly #path: string;
  readonly #snapshot: string;

  constructor(lab: Lab, { id }: Machine, disk: number) {
    this.#path = localImage(lab, id, disk);
    this.#snapshot = `${this.#path}.snapshot`;
  }

  get hasSnapshot(): boolean {
    return existsSync(this.#snapshot);
  }

  /** The guest may write meanwhile. The generation is copied first, so it is never newer than the data. */
  takeSnapshot(): void {
    copy(this.#path, this.#snapshot);
  }

  /** The guest must be off, because it caches the disk. */
  restore(): void {
    copy(this.#snapshot, this.#path);
  }

  async isSnapshotOfEarlierPairing(): Promise<boolean> {
    const [old, now] = await Promise.all([generationIn(this.#snapshot), generationIn(this.#path)]);
    return now !== null && (old?.pairing ?? 0) < now.pairing;
  }
}

function copy(from: string, to: string): void {
  execFileSync('cp', ['--sparse=always', from, to]);
}

export async function generationIn(image: string): Promise<Generation | null> {
  await using file = await open(image);
  const { buffer } = await file.read(Buffer.alloc(LABEL_BLOCK_BYTES), { position: GENERATION_AT });
  return decodeGeneration(buffer);
}
