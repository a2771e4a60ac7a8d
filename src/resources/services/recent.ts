/** Keeps a recent reading for the regular checks, which must not wait for a slow name service or disk. */
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { withDeadline } from '../../linux/deadline.ts';

const REFRESH_EVERY_MS: Millis = 10_000;
/** Well below the timeout of a preflight check. */
const FIRST_WAIT_MS: Millis = 2_000;

export class Recent<T> {
  /** The last reading that has succeeded, however old it is. */
  known: T | null = null;
  readonly #read: () => Promise<T>;
  readonly #clock: Clock;
  #last: { readonly value: T | null; readonly atMs: Millis } | null = null;
  #reading: Promise<unknown> | null = null;

  constructor(read: () => Promise<T>, clock: Clock) {
    this.#read = read;
    this.#clock = clock;
  }

  /** Null if the machine cannot tell. That is no reason to bar it: a start reads again, and reports the error. */
  async get(): Promise<T | null> {
    const clock = this.#clock;
    if (this.#last === null || clock.now() - this.#last.atMs >= REFRESH_EVERY_MS) {
      this.#reading ??= this.renew()
        .catch(() => {
          this.#last = { value: null, atMs: clock.now() };
        })
        .finally(() => {
          this.#reading = null;
        });
    }
    if (this.#last === null) {
      const work = async () => await this.#reading;
      await withDeadline({ clock, timeoutMs: FIRST_WAIT_MS, work, late: () => null });
    }
    return this.#last?.value ?? null;
  }

  /** Reads now. @throws what the reading throws */
  async renew(): Promise<T> {
    const value = await this.#read();
    this.known = value;
    this.#last = { value, atMs: this.#clock.now() };
    return value;
  }

  /** Makes the next `get` wait for a new reading. */
  expire(): void {
    this.#last = null;
  }
}
