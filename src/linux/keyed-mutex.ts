/** Runs one piece of work at a time for each key, in the order of the calls. */
export class KeyedMutex {
  readonly #last = new Map<unknown, Promise<unknown>>();

  /** The caller sees a failure of its work. The next piece of work runs all the same. */
  run<T>(key: unknown, work: () => Promise<T>): Promise<T> {
    const turn = (this.#last.get(key) ?? Promise.resolve()).then(work);
    const over = turn.catch(() => {});
    this.#last.set(key, over);
    void over.then(() => {
      if (this.#last.get(key) === over) this.#last.delete(key);
    });
    return turn;
  }

  /**
   * Like `run`, but answers `late` as soon as the signal aborts. Work that has not begun by then never begins.
   * Work that has begun holds the key until it ends, so two commands to one disk never overlap.
   */
  async take<T>(key: unknown, signal: AbortSignal, late: T, work: () => Promise<T>): Promise<T> {
    const turn = this.run(key, async () => (signal.aborted ? late : await work()));
    return await new Promise<T>((resolve, reject) => {
      const giveUp = () => resolve(late);
      if (signal.aborted) giveUp();
      signal.addEventListener('abort', giveUp, { once: true });
      turn.then(resolve, reject).finally(() => signal.removeEventListener('abort', giveUp));
    });
  }
}
