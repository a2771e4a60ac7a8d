/**
 * A file system on the top device. It turns read-only at its first I/O error. After each fsync it rewrites its
 * superblock without a flush, so a power loss can leave the legs different.
 */
import type { Epoch } from '../../../../src/lib/ids.ts';
import type { GroupMount, OpenFile } from '../mount.ts';
import { FLUSH, isPage, METADATA, READ } from './leg-disk.ts';
import type { Stack } from './stack.ts';

const SUPERBLOCK = 0;
const RECORDS_IN_A_ROW = 8;

export class MirrorMount implements GroupMount {
  readonly epoch: Epoch;
  readonly lostWrites = 0;
  readonly #stack: Stack | null;
  /** By chunk. */
  readonly #pages = new Map<number, readonly string[]>();
  readonly #dirty = new Set<number>();
  #count = 0;
  #state: 'mounting' | 'live' | 'read-only' = 'mounting';
  #isLeaving = false;
  #syncs = 0;
  #jobs = 0;
  #journal: Promise<unknown> = Promise.resolve();

  /** `stack` null: the device does not exist. */
  constructor(stack: Stack | null, epoch: Epoch) {
    this.#stack = stack;
    this.epoch = epoch;
  }

  get isWritable(): boolean {
    return this.#state === 'live' && !this.#isLeaving;
  }

  /** No signal reaches a process that waits in fsync. */
  get holdsProcess(): boolean {
    return this.#syncs > 0;
  }

  get isInTree(): boolean {
    return !this.#isLeaving;
  }

  get isGone(): boolean {
    return this.#isLeaving && this.#jobs === 0;
  }

  get records(): readonly string[] {
    return [...this.#pages.values()].flat();
  }

  openFile(): OpenFile {
    return { told: 0 };
  }

  open(done: (failed: string | null) => void): void {
    this.#queue(
      () => this.#replay(),
      (isDone) => {
        if (isDone) this.#state = 'live';
        done(this.isWritable ? null : 'an I/O error, or taken off the tree meanwhile');
      },
    );
  }

  append(record: string): void {
    const chunk = 1 + (Math.floor(this.#count / RECORDS_IN_A_ROW) % (METADATA - 1));
    this.#count += 1;
    this.#pages.set(chunk, [...(this.#pages.get(chunk) ?? []), record]);
    this.#dirty.add(chunk);
  }

  sync(_file: OpenFile, done: (ok: boolean) => void): void {
    this.#syncs += 1;
    this.#queue(
      () => this.#flush(),
      (isDone) => {
        this.#syncs -= 1;
        if (isDone && !this.#isLeaving) this.#queue(() => this.#write(SUPERBLOCK));
        done(isDone);
      },
    );
  }

  unmount(done: () => void): void {
    this.#isLeaving = true;
    this.#queue(() => this.#flush(), done);
  }

  /** The kernel keeps the device open until its last write has returned. */
  detach(done: () => void): void {
    if (!this.#isLeaving) this.unmount(() => undefined);
    done();
  }

  /** The jobs run in turn. After a failure, none touches the device. */
  #queue(job: () => Promise<boolean>, done?: (isDone: boolean) => void): void {
    this.#jobs += 1;
    this.#journal = this.#journal.then(async () => {
      const isDone = this.#state !== 'read-only' && (await job());
      if (!isDone) this.#state = 'read-only';
      this.#jobs -= 1;
      done?.(isDone);
    });
  }

  async #replay(): Promise<boolean> {
    if (this.#stack === null) return false;
    const { disk, kernel } = this.#stack.pair.options;
    if (!(await disk.perform(READ, kernel))) return false;
    for (let chunk = SUPERBLOCK + 1; chunk < METADATA; chunk += 1) {
      const content = disk.content(chunk);
      if (isPage(content)) this.#pages.set(chunk, content.records);
    }
    this.#count = this.records.length;
    this.#dirty.add(SUPERBLOCK);
    return await this.#flush();
  }

  async #flush(): Promise<boolean> {
    const chunks = [...this.#dirty];
    this.#dirty.clear();
    const written = await Promise.all(chunks.map((chunk) => this.#write(chunk)));
    return !written.includes(false) && (await this.#stack?.perform(FLUSH)) === true;
  }

  async #write(chunk: number): Promise<boolean> {
    const content = { epoch: this.epoch, records: this.#pages.get(chunk) ?? [] };
    return (await this.#stack?.perform({ kind: 'write', chunk, content })) === true;
  }
}
