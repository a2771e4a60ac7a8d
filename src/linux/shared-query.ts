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
/** Timers that are due at the same moment ring within this time. */
const GATHER_MS: Millis = 2;

export class SharedQuery<T> {
  readonly #read: () => Promise<T>;
  /** The query that has not begun yet. */
  #next: Promise<T> | null = null;
  /** Resolves when the last query has ended, with the end of the pause after a long list. Null: it was short. */
  #last: Promise<Millis | null> = Promise.resolve(null);

  constructor(read: () => Promise<T>) {
    this.#read = read;
  }

  /** Rejects if the query does. */
  ask(): Promise<T> {
    this.#next ??= this.#last.then(pauseUntil).then(() => {
      this.#next = null;
      const answer = this.#read();
      this.#last = answer.then(endOfPauseAfter, () => null);
      return answer;
    });
    return this.#next;
  }
}

function endOfPauseAfter(answer: unknown): Millis | null {
  const length = answer instanceof Map ? answer.size : 1;
  if (length <= LONG_LIST) return null;
  return monotonicClock.now() + Math.min(length * PAUSE_PER_ENTRY_MS, LONGEST_PAUSE_MS);
}

function pauseUntil(endMs: Millis | null): Promise<void> | null {
  if (endMs === null) return null;
  return monotonicClock.after(Math.max(GATHER_MS, endMs - monotonicClock.now()));
}
