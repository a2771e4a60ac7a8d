/** Callers with the same name share one running call. So a dead disk blocks one thread, however often it is asked. */
export class SingleFlight<T> {
  readonly #out = new Map<string, Promise<T>>();

  get isIdle(): boolean {
    return this.#out.size === 0;
  }

  /** If `question` rejects, each caller gets its error. */
  ask(name: string, question: () => Promise<T>): Promise<T> {
    return this.#out.getOrInsertComputed(name, () =>
      question().finally(() => this.#out.delete(name)),
    );
  }
}
