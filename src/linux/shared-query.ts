/**
 * Lets many callers share one query of the kernel. Otherwise a thousand addresses would each read the list of all
 * addresses. An answer is never stale: each caller gets that of a query that began after its call.
 */
import type { Millis } from '../lib/ids.ts';
import { monotonicClock } from './clock.ts';

/** A list with more entries is slow to read. So the next query waits, and collects more callers. */
const LONG_LIST = 50;
const PAUSE_PER_ENTRY_MS: Millis = 0.1;
const LONGEST_PAUSE_MS: Millis = 100;

export class SharedQuery<T> {
  readonly #read: () => Promise<T>;
  /** The query that has not begun yet. */
  #next: Promise<T> | null = null;
  /** Resolves when the next query may begin. */
  #paused: Promise<unknown> = Promise.resolve();

  constructor(read: () => Promise<T>) {
    this.#read = read;
  }

  /** Rejects if the query does. */
  ask(): Promise<T> {
    this.#next ??= this.#paused.then(() => {
      this.#next = null;
      const answer = this.#read();
      this.#paused = answer.then(pauseAfter, () => {});
      return answer;
    });
    return this.#next;
  }
}

async function pauseAfter(answer: unknown): Promise<void> {
  const length = answer instanceof Map ? answer.size : 1;
  if (length > LONG_LIST)
    await monotonicClock.after(Math.min(length * PAUSE_PER_ENTRY_MS, LONGEST_PAUSE_MS));
}
