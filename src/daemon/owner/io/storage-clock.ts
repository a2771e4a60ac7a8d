/**
 * The time of a group's starts and stops. It stalls while the group's storage is stalled, because a program that
 * waits for its disk is not late. So no timeout kills a program for a pause of the storage.
 *
 * A stall holds this clock for at most one longest pause, so each timeout still comes.
 * `start-hold.ts` holds such a clock in the same way, for a start that is frozen.
 */
import type { Clock } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';
import { STORAGE_PAUSE_MS } from '../../../lib/storage-pause.ts';

/** During a stall, a timer that is nearly due looks only this often. */
const LOOK_EVERY_MS: Millis = 100;

export class StorageClock implements Clock {
  readonly #clock: Clock;
  readonly #longestMs: Millis;
  /** The resources that are stalled now. */
  readonly #stalled = new Set<string>();
  /** When the current stall began. */
  #sinceMs: Millis = 0;
  /** How long the earlier stalls have held this clock. */
  #earlierMs: Millis = 0;

  constructor(clock: Clock, longestMs: Millis = STORAGE_PAUSE_MS) {
    this.#clock = clock;
    this.#longestMs = longestMs;
  }

  now(): Millis {
    return this.#clock.now() - this.#heldMs();
  }

  readonly after = async (delayMs: Millis, signal?: AbortSignal): Promise<void> => {
    const beforeMs = this.#heldMs();
    await this.#clock.after(delayMs, signal);
    for (let addedMs = 0; addedMs < this.#heldMs() - beforeMs;) {
      const moreMs = Math.max(LOOK_EVERY_MS, this.#heldMs() - beforeMs - addedMs);
      await this.#clock.after(moreMs, signal);
      addedMs += moreMs;
    }
  };

  /** Takes the newest verdict on a disk, a layer or a mount. */
  note(resource: string, isStalled: boolean): void {
    const heldMs = this.#heldMs();
    if (this.#stalled.size === 0) this.#sinceMs = this.#clock.now();
    if (isStalled) this.#stalled.add(resource);
    else this.#stalled.delete(resource);
    if (this.#stalled.size === 0) this.#earlierMs = heldMs;
  }

  #heldMs(): Millis {
    if (this.#stalled.size === 0) return this.#earlierMs;
    return this.#earlierMs + Math.min(this.#clock.now() - this.#sinceMs, this.#longestMs);
  }
}
