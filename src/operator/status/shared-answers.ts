/**
 * Lets the clients that wait for the same answer share the work for it.
 *
 * Each client waits for a turn of the event loop. The first one builds the answer in its turn, and all that were
 * waiting by then get the same object in theirs. A client that asks later waits for a new answer.
 *
 * So this is no cache: each answer is built after its client has asked for it (P8).
 */
import { Turns } from '../../linux/turns.ts';

export class SharedAnswers {
  readonly #turns = new Turns();
  /** The answers that clients wait for. None of them is built yet. */
  readonly #awaited = new Map<string, { built?: { readonly answer: unknown } }>();

  /** Calls with the same `key` must build the same answer. No caller may change it. */
  async get<T>(key: string, build: () => T): Promise<Awaited<T>> {
    const shared = this.#awaited.getOrInsert(key, {});
    await this.#turns.take();
    if (this.#awaited.get(key) === shared) this.#awaited.delete(key);
    shared.built ??= { answer: build() };
    return await (shared.built.answer as T);
  }
}
