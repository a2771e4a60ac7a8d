/** Keeps several writes in flight until the disk refuses them, so that PREEMPT AND ABORT has writes to abort. */
import type { Answer } from './types.ts';

/** Each has a thread of the pool while it is in the kernel; one is left for the rest. */
export const WRITERS = 2;
/** The bound for a writer that is never refused. */
const MAX_WRITES = 20_000;

export class WriteStream {
  readonly #writers: readonly Promise<Answer>[];
  readonly #first = Promise.withResolvers<Answer>();
  readonly #close: () => Promise<unknown>;
  #good = 0;
  #ending = false;

  /** Calls each of `writes` in a loop. `close` frees their devices. */
  constructor(writes: readonly (() => Promise<Answer>)[], close: () => Promise<unknown>) {
    this.#close = close;
    this.#writers = writes.map((write) => this.#repeat(write));
  }

  /** `good` when the first write is done; else what it was answered. */
  begun(): Promise<Answer> {
    return this.#first.promise;
  }

  /** Stops each writer after its current write. */
  async end(): Promise<Extract<Answer, { kind: 'writes' }>> {
    this.#ending = true;
    const ends = await Promise.all(this.#writers);
    await this.#close();
    const refused = ends.find((end) => end.kind !== 'good');
    return { kind: 'writes', good: this.#good, last: refused?.kind ?? 'good' };
  }

  async #repeat(write: () => Promise<Answer>): Promise<Answer> {
    for (let count = 0; count < MAX_WRITES; count += 1) {
      const answer = await write();
      if (answer.kind === 'unit-attention' || answer.kind === 'busy') continue;
      this.#first.resolve(answer);
      if (answer.kind !== 'good') return answer;
      this.#good += 1;
      if (this.#ending) break;
    }
    this.#first.resolve({ kind: 'busy' });
    return { kind: 'good' };
  }
}
