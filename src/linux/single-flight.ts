/** Callers with the same name share one running call. So a dead disk blocks one thread, however often it is asked. */
export class SingleFlight<T> {
  readonly #out = new Map<string, Promise<T>>();

  /** `question` must not reject. */
  ask(name: string, question: () => Promise<T>): Promise<T> {
    const before = this.#out.get(name);
    if (before !== undefined) return before;
    const answer = question().finally(() => this.#out.delete(name));
    this.#out.set(name, answer);
    return answer;
  }
}
