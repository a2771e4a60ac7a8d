/**
 * Lets the clients of a listener share the event loop with the heartbeats. One client works in each turn of the loop,
 * in the order of asking. After that work, the next client waits as long as the work took.
 *
 * So timers and other sockets run between any two pieces of work, and the clients get about half of the time at most.
 * It does not bound the queue: each connection asks for one turn at a time, and the listener bounds the connections.
 */
import type { AlarmClock } from '../lib/clock.ts';
import type { Millis } from '../lib/ids.ts';
import { monotonicClock } from './clock.ts';

/** A timer cannot wait less, so shorter pauses add up. */
const SHORTEST_PAUSE_MS: Millis = 2;
/** A pause of the whole process looks like long work. */
const LONGEST_PAUSE_MS: Millis = 100;

type Client = { readonly destroyed: boolean };
type Waiting = { readonly client: Client | undefined; readonly begin: () => void };

export class Turns {
  readonly #clock: Pick<AlarmClock, 'now' | 'alarm'>;
  #waiting: Waiting[] = [];
  #isBusy = false;
  #owedMs: Millis = 0;

  constructor(clock: Pick<AlarmClock, 'now' | 'alarm'> = monotonicClock) {
    this.#clock = clock;
  }

  /**
   * Resolves in a later turn of the loop. The caller's turn lasts until it waits for I/O or a timer.
   * If `client` is destroyed first, it loses its place, and the promise never settles.
   */
  take(client?: Client): Promise<void> {
    return new Promise((begin) => {
      this.#waiting.push({ client, begin });
      if (!this.#isBusy) this.#next();
    });
  }

  #next(): void {
    this.#waiting = this.#waiting.filter(({ client }) => !client?.destroyed);
    const begin = this.#waiting.shift()?.begin;
    this.#isBusy = begin !== undefined;
    if (begin === undefined) return;
    let beganMs = 0;
    setImmediate(() => {
      beganMs = this.#clock.now();
      begin();
    });
    // Node runs all promises between two immediates.
    setImmediate(() => this.#pause(this.#clock.now() - beganMs));
  }

  #pause(workedMs: Millis): void {
    this.#owedMs += workedMs;
    if (this.#owedMs < SHORTEST_PAUSE_MS) {
      this.#next();
      return;
    }
    this.#clock.alarm(Math.min(this.#owedMs, LONGEST_PAUSE_MS), () => this.#next());
    this.#owedMs = 0;
  }
}
