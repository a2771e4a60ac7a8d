/** The map that joins the legs, with the four tables of `src/mirror/port.ts`. A new table gets all held requests. */
import type { Millis } from '../../../../src/lib/ids.ts';
import type { Table } from '../../../../src/mirror/port.ts';
import type { FreezableClock } from '../freezable-clock.ts';
import type { Sabotage } from '../sabotage.ts';
import { Condition } from './condition.ts';
import { type LegDisk, READ, type Request } from './leg-disk.ts';
import type { Link } from './link.ts';

/** All that a change of table forgets. */
type Loaded = {
  readonly table: Table;
  readonly link: Link | null;
  readonly uncopied: Set<number>;
  hasOwnLegFailed: boolean;
  hasOtherLegFailed: boolean;
  hasCopyFailedToRead: boolean;
};

type Options = {
  readonly disk: LegDisk;
  readonly kernel: FreezableClock;
  /** Before the copy of each chunk. */
  readonly copyPauseMs: () => Millis;
  readonly sabotage: ReadonlySet<Sabotage>;
};

export class PairMap {
  readonly options: Options;
  loaded: Loaded = loadedOf('alone', null, []);
  isSuspended = false;
  /** The requests that have not returned. Some of them may be held. */
  readonly #open = new Set<Request>();
  /** The requests that a leg works on. */
  readonly #active = new Set<Request>();
  #copiedChunk: number | null = null;
  #resumes = 0;
  readonly #condition = new Condition();

  constructor(options: Options) {
    this.options = options;
  }

  get hasFailedLeg(): boolean {
    const { hasOwnLegFailed, hasOtherLegFailed, hasCopyFailedToRead } = this.loaded;
    return hasOwnLegFailed || hasOtherLegFailed || hasCopyFailedToRead;
  }

  isWriting(chunk: number): boolean {
    return writesTo(this.#open, chunk);
  }

  /** False: an I/O error. */
  async perform(original: Request): Promise<boolean> {
    const request = { ...original };
    const mustWait = () =>
      this.isSuspended || ('chunk' in request && request.chunk === this.#copiedChunk);
    this.#open.add(request);
    for (;;) {
      while (mustWait()) await this.#condition.until(() => !mustWait());
      const resumes = this.#resumes;
      this.#active.add(request);
      const end = await this.#toLegs(request);
      this.#active.delete(request);
      this.#condition.changed();
      if (end !== 'held') {
        this.#open.delete(request);
        return end === 'done';
      }
      await this.#condition.until(() => this.#resumes > resumes);
    }
  }

  /** It waits for the legs, but not for held requests. */
  async suspend(): Promise<void> {
    this.isSuspended = true;
    await this.#condition.until(() => this.#active.size === 0 && this.#copiedChunk === null);
  }

  load(table: Table, link: Link | null, uncopied: readonly number[] = []): void {
    this.loaded = loadedOf(table, link, uncopied);
    void this.#copy(this.loaded);
  }

  resume(): void {
    this.isSuspended = false;
    this.#resumes += 1;
    this.#condition.changed();
  }

  async #toLegs(request: Request): Promise<'done' | 'failed' | 'held'> {
    const { disk, kernel, sabotage } = this.options;
    const { loaded } = this;
    const { link } = loaded;
    if (loaded.table === 'refusing') return 'failed';
    if (link === null) {
      if (await disk.perform(request, kernel)) return 'done';
      if (request.kind !== 'flush') return 'failed';
      loaded.hasOwnLegFailed = true;
      return 'held';
    }
    const staysHere = 'chunk' in request && loaded.uncopied.has(request.chunk);
    const [own, other] = await Promise.all([
      disk.perform(request, kernel),
      staysHere || link.perform(request),
    ]);
    loaded.hasOwnLegFailed ||= !own;
    loaded.hasOtherLegFailed ||= !other;
    // After a failure, a request still returns if both legs have done it.
    if (staysHere ? !this.hasFailedLeg : own && other) return 'done';
    if (sabotage.has('mirror-ignores-errors')) return 'done';
    return sabotage.has('mirror-returns-errors') ? 'failed' : 'held';
  }

  async #copy(loaded: Loaded): Promise<void> {
    const { disk, kernel, copyPauseMs } = this.options;
    for (const chunk of loaded.uncopied) {
      await kernel.after(copyPauseMs());
      const mustWait = () => this.isSuspended || writesTo(this.#active, chunk);
      while (mustWait()) await this.#condition.until(() => !mustWait());
      if (this.loaded !== loaded || this.hasFailedLeg) return;
      this.#copiedChunk = chunk;
      if (!(await disk.perform(READ, kernel))) loaded.hasCopyFailedToRead = true;
      else if (await loaded.link?.perform({ kind: 'copy', chunk, content: disk.content(chunk) }))
        loaded.uncopied.delete(chunk);
      else loaded.hasOtherLegFailed = true;
      this.#copiedChunk = null;
      this.#condition.changed();
    }
  }
}

function loadedOf(table: Table, link: Link | null, uncopied: readonly number[]): Loaded {
  return {
    table,
    link,
    uncopied: new Set(uncopied),
    hasOwnLegFailed: false,
    hasOtherLegFailed: false,
    hasCopyFailedToRead: false,
  };
}

function writesTo(requests: ReadonlySet<Request>, chunk: number): boolean {
  return [...requests].some((request) => 'chunk' in request && request.chunk === chunk);
}
