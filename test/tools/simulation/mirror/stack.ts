/** The maps above the pair: dm-era, and the guard below its metadata. The metadata lie inside the mirror. */
import { METADATA_BYTES, MIB } from '../../../../src/mirror/geometry.ts';
import type { StackFacts } from '../../../../src/mirror/port.ts';
import { Condition } from './condition.ts';
import { DATA_CHUNKS, FLUSH, METADATA, type Metadata, type Request } from './leg-disk.ts';
import type { PairMap } from './pair-map.ts';

export class Stack {
  readonly pair: PairMap;
  #guard: StackFacts['guard'] = 'missing';
  #top: StackFacts['top'] = 'missing';
  #flow: 'running' | 'pausing' | 'paused' = 'running';
  #metadata: Metadata;
  #inFlight = 0;
  #writes = 0;
  /** dm-era has one worker. */
  #worker: Promise<unknown> = Promise.resolve();
  readonly #condition = new Condition();

  constructor(pair: PairMap) {
    this.pair = pair;
    this.#metadata = pair.options.disk.metadata ?? NO_METADATA;
  }

  facts(isOpen: boolean): StackFacts {
    const { table, uncopied, hasOwnLegFailed, hasOtherLegFailed, hasCopyFailedToRead } =
      this.pair.loaded;
    return {
      table,
      isSuspended: this.pair.isSuspended,
      uncopiedBytes: uncopied.size * MIB + (uncopied.has(METADATA) ? METADATA_BYTES - MIB : 0),
      hasOwnLegFailed,
      hasOtherLegFailed,
      ...(hasCopyFailedToRead && !hasOwnLegFailed && { isSourceUnreadable: true }),
      guard: this.#guard,
      top: this.#top,
      isPaused: this.#flow === 'paused',
      isOpen,
      writes: this.#writes,
    };
  }

  get era(): number {
    return this.#metadata.era;
  }

  writtenSince(mark: number): readonly number[] {
    return DATA_CHUNKS.filter((chunk) => (this.#metadata.written[chunk] ?? 0) >= mark);
  }

  /** A request to the top device. False: an I/O error. */
  async perform(request: Request): Promise<boolean> {
    while (this.#flow !== 'running') await this.#condition.until(() => this.#flow === 'running');
    this.#inFlight += 1;
    const isNoted = !('chunk' in request) || (await this.#note(request.chunk));
    const isDone = isNoted && (await this.pair.perform(request));
    this.#inFlight -= 1;
    this.#writes += 1;
    this.#condition.changed();
    return isDone;
  }

  /** Creates the guard and the top device. */
  async track(wipesMetadata: boolean): Promise<void> {
    this.#guard = 'on';
    if (wipesMetadata) this.#metadata = NO_METADATA;
    await this.resume();
    this.#top = 'tracking';
  }

  async pause(): Promise<void> {
    if (this.#flow === 'paused') return;
    this.#flow = 'pausing';
    await this.#condition.until(() => this.#inFlight === 0);
    if (this.#top === 'tracking') await this.#commit((metadata) => metadata);
    if (this.#flow === 'pausing') this.#flow = 'paused';
  }

  async resume(): Promise<void> {
    if (this.#top !== 'untracked')
      await this.#commit((metadata) => ({ ...metadata, era: metadata.era + 1 }));
    this.#flow = 'running';
    this.#condition.changed();
  }

  async untrack(): Promise<void> {
    await this.pause();
    this.#top = 'untracked';
    await this.resume();
  }

  /** The top device vanishes at once. The guard stays open until dm-era has made its last commit. */
  async removeTop(): Promise<void> {
    const commits = this.#top === 'tracking' && this.#flow !== 'paused';
    this.#top = 'missing';
    this.#flow = 'running';
    await (commits ? this.#commit((metadata) => metadata) : this.#worker);
  }

  unguard(): void {
    this.#guard = 'off';
    this.#condition.changed();
  }

  async #note(chunk: number): Promise<boolean> {
    if (this.#top !== 'tracking' || this.#metadata.written[chunk] === this.era) return true;
    return await this.#commit(({ era, written }) => ({
      era,
      written: { ...written, [chunk]: era },
    }));
  }

  #commit(change: (metadata: Metadata) => Metadata): Promise<boolean> {
    const commit = this.#worker.then(async () => {
      const content = change(this.#metadata);
      const isDone =
        (await this.#guarded({ kind: 'write', chunk: METADATA, content })) &&
        (await this.#guarded(FLUSH));
      if (isDone) this.#metadata = content;
      return isDone;
    });
    this.#worker = commit;
    return commit;
  }

  async #guarded(request: Request): Promise<boolean> {
    if (this.#guard !== 'holding' && (await this.pair.perform(request))) return true;
    if (this.#guard === 'off') return false;
    this.#guard = 'holding';
    await this.#condition.until(() => this.#guard === 'off');
    return await this.pair.perform(request);
  }
}

const NO_METADATA: Metadata = { era: 0, written: {} };
