/** A witness in the first block of a disk. It uses one path, and goes on to the next one after a failure. */
import { HoldfastError } from '../../../../lib/error.ts';
import type { Swap, WitnessStore } from '../../store.ts';
import { KERNEL_DISKS, RECORD_BLOCK, SwapPath } from './swap-path.ts';

export class DiskWitness implements WitnessStore {
  readonly #disk: string;
  readonly #disks: typeof KERNEL_DISKS;
  /** A path that works, while no command uses it. */
  #idle: { readonly name: string; readonly path: SwapPath } | null = null;
  /** A path stays open until its last command has ended. So a path that hangs blocks only one thread. */
  readonly #open = new Set<string>();
  #attempts = 0;
  #isClosed = false;

  constructor(disk: string, disks = KERNEL_DISKS) {
    this.#disk = disk;
    this.#disks = disks;
  }

  read(signal: AbortSignal): Promise<string> {
    return this.#onPath(signal, async (path) => {
      const text = await path.read(RECORD_BLOCK, signal);
      // A follower only reads until the failover. It must learn earlier that the disk refuses its swaps.
      await path.expectComparing(signal);
      return text;
    });
  }

  swap(swap: Swap, signal: AbortSignal): Promise<boolean> {
    return this.#onPath(signal, async (path) => {
      if (swap.expected === '') await path.expectComparing(signal);
      return await path.swap(RECORD_BLOCK, swap, signal);
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#idle?.path.close();
  }

  async #onPath<T>(signal: AbortSignal, work: (path: SwapPath) => Promise<T>): Promise<T> {
    const idle = this.#idle;
    this.#idle = null;
    const used = idle ?? (await this.#openNext());
    try {
      if (idle === null) await used.path.begin(this.#disk, signal);
      const result = await work(used.path);
      if (!this.#isClosed) this.#idle ??= used;
      return result;
    } finally {
      const forget = () => this.#open.delete(used.name);
      if (this.#idle !== used) used.path.close().then(forget, forget);
    }
  }

  async #openNext() {
    const all = await this.#disks.paths(this.#disk);
    const free = all.filter((name) => !this.#open.has(name));
    const name = free[this.#attempts++ % free.length];
    if (name === undefined) {
      const detail =
        all.length === 0 ? 'this machine has no such disk' : `a command hangs on ${all.join(', ')}`;
      throw new HoldfastError('WITNESS_UNREACHABLE', { detail });
    }
    const path = new SwapPath(await this.#disks.open(name));
    this.#open.add(name);
    return { name, path };
  }
}
