/**
 * Time that stalls until somebody moves it. Actions run in the order of their time, and of
 * their scheduling where the time is the same: one sequence of calls, one history.
 */
import { assert } from '../../../src/lib/assert.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import { Timeline } from '../../raft/simulation/timeline.ts';

/** What the network in memory needs of time; a simulation brings its own. */
export type Scheduler = {
  now(): Millis;
  schedule(delayMs: Millis, action: () => void): void;
};

/** Actions in one `advance`; more is a loop that schedules itself without delay. */
const MAX_ACTIONS = 1_000_000;

export class VirtualTime implements Scheduler, Clock {
  readonly #timeline = new Timeline();

  now(): Millis {
    return this.#timeline.now;
  }

  schedule(delayMs: Millis, action: () => void): void {
    this.#timeline.after(delayMs, action);
  }

  after(delayMs: Millis, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) reject(signal?.reason);
      signal?.addEventListener('abort', () => reject(signal?.reason), { once: true });
      this.schedule(delayMs, resolve);
    });
  }

  /** Runs everything that is due within `durationMs`, what it schedules included. */
  advance(durationMs: Millis): void {
    let ran = 0;
    const isStuck = this.#timeline.run(this.now() + durationMs, () => ran++ > MAX_ACTIONS);
    assert(!isStuck, 'virtual time does not get on');
  }
}
