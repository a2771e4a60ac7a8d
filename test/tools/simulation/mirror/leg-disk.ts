/** A local disk with a volatile cache. The unit of a write is one chunk, which a power loss never tears. */
import type { Generation } from '../../../../src/cluster/mirror-generation.ts';
import type { Epoch, Millis } from '../../../../src/lib/ids.ts';
import type { Random } from '../../../../src/lib/random.ts';
import { geometryOf, MIB, SMALLEST_LEG_BYTES } from '../../../../src/mirror/geometry.ts';
import type { Label } from '../../../../src/mirror/label.ts';
import type { FreezableClock } from '../freezable-clock.ts';
import { Condition } from './condition.ts';

export const LEG_BYTES = SMALLEST_LEG_BYTES;
export const BLOCK_BYTES = 512;
export const FORMAT = { version: 2, legBytes: LEG_BYTES, blockBytes: BLOCK_BYTES } as const;
export const GEOMETRY = geometryOf(FORMAT);
/** The era metadata follow the chunks of the data. */
export const METADATA = GEOMETRY.dataBytes / MIB;
export const DATA_CHUNKS = Array.from({ length: METADATA }, (_, chunk) => chunk);

export type Page = { readonly epoch: Epoch; readonly records: readonly string[] };
/** `written` has the era of the last write, by chunk. */
export type Metadata = { readonly era: number; readonly written: Readonly<Record<number, number>> };
/** Null: zeros. */
export type Content = Page | Metadata | null;

export type Request =
  | { readonly kind: 'write' | 'copy'; readonly chunk: number; readonly content: Content }
  /** It is durable at once. */
  | { readonly kind: 'generation'; readonly generation: Generation }
  | { readonly kind: 'flush' | 'read' | 'rewrite' };
export const FLUSH: Request = { kind: 'flush' };
export const READ: Request = { kind: 'read' };
export const REWRITE: Request = { kind: 'rewrite' };

export type DiskTrouble =
  'none' | 'fails' | 'fails-reads' | 'fails-writes' | 'fails-flushes' | 'crawls' | 'hangs';

const FAILED_BY: Readonly<Record<Request['kind'], DiskTrouble>> = {
  read: 'fails-reads',
  write: 'fails-writes',
  copy: 'fails-writes',
  rewrite: 'fails-writes',
  generation: 'fails-writes',
  flush: 'fails-flushes',
};

const SERVICE_MS: Millis = 0.25;
/** Too short to count as a hang. */
const CRAWLING_MS: Millis = 2_500;

/** A snapshot of the medium. */
export type Image = Pick<LegDisk, 'label' | 'generation'> & {
  readonly medium: ReadonlyMap<number, Content>;
};

export class LegDisk {
  label: Label | null = null;
  generation: Generation | null = null;
  #trouble: DiskTrouble = 'none';
  readonly #medium = new Map<number, Content>();
  readonly #cache = new Map<number, Content>();
  readonly #condition = new Condition();
  readonly #landed: (page: Page) => void;

  /** `landed` hears of each write of a file system. */
  constructor(landed: (page: Page) => void) {
    this.#landed = landed;
  }

  setTrouble(trouble: DiskTrouble): void {
    this.#trouble = trouble;
    this.#condition.changed();
  }

  /** False: an I/O error. It never returns if the machine loses its power. */
  async perform(request: Request, kernel: FreezableClock): Promise<boolean> {
    await kernel.after(this.#trouble === 'crawls' ? CRAWLING_MS : SERVICE_MS);
    while (this.#trouble === 'hangs') {
      await this.#condition.until(() => this.#trouble !== 'hangs');
      await kernel.after(SERVICE_MS);
    }
    if (this.#trouble === 'fails' || this.#trouble === FAILED_BY[request.kind]) return false;
    if (request.kind === 'flush') this.#destage(() => true);
    if (request.kind === 'generation') this.generation = request.generation;
    if ('chunk' in request) this.#cache.set(request.chunk, request.content);
    if (request.kind === 'write' && isPage(request.content)) this.#landed(request.content);
    return true;
  }

  /** What a read would find now. */
  content(chunk: number): Content {
    return (this.#cache.has(chunk) ? this.#cache : this.#medium).get(chunk) ?? null;
  }

  get metadata(): Metadata | null {
    const content = this.content(METADATA);
    return isPage(content) ? null : content;
  }

  /** The records that survive any power loss. */
  get durableRecords(): readonly string[] {
    return [...this.#medium.values()].flatMap((content) =>
      isPage(content) ? content.records : [],
    );
  }

  /** Changes the medium behind the back of the kernel. */
  put(chunk: number, content: Content): void {
    this.#cache.delete(chunk);
    this.#medium.set(chunk, content);
  }

  get image(): Image {
    return { label: this.label, generation: this.generation, medium: new Map(this.#medium) };
  }

  /** The machine must be off. */
  restore({ label, generation, medium }: Image): void {
    Object.assign(this, { label, generation });
    this.#medium.clear();
    for (const [chunk, content] of medium) this.#medium.set(chunk, content);
  }

  losePower(random: Random): void {
    this.#destage(() => random.below(2) === 0);
  }

  #destage(isKept: () => boolean): void {
    for (const [chunk, content] of this.#cache) if (isKept()) this.#medium.set(chunk, content);
    this.#cache.clear();
  }
}

export function isPage(content: Content): content is Page {
  return content !== null && 'records' in content;
}
