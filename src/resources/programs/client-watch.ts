/** Watches a starting program until it listens. From then on, a client may have reached it (`quoting.ts`). */
import { type Clock, WITHDRAWN } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { isAnyListening } from '../../linux/process/listeners.ts';

const LOOK_EVERY_MS: Millis = 10;
/** A pause may be this share of the time so far, because each look takes CPU time from the program. */
const SHARE_OF_PAUSE = 1 / 100;

export class ClientWatch {
  readonly #clock: Clock;
  /** Aborts when the program listens, or at `end`. */
  readonly #looking = new AbortController();
  #hasEnded = false;

  /** @param isUntouched false: the program has data of clients from the beginning, so there is nothing to watch */
  constructor(clock: Clock, isUntouched: boolean) {
    this.#clock = clock;
    if (!isUntouched) this.#looking.abort(WITHDRAWN);
  }

  /** False after `end`, because nothing is known any more. */
  get isUntouched(): boolean {
    return !this.#looking.signal.aborted;
  }

  /** An error counts as a client. */
  begin(processes: () => readonly number[]): void {
    const stop = () => this.#looking.abort(WITHDRAWN);
    if (this.isUntouched) this.#untilListening(processes).then(stop, stop);
  }

  /** Waits for this long, or until the program listens. False: the watch was ended meanwhile. */
  async wait(delayMs: Millis): Promise<boolean> {
    await this.#clock.after(delayMs, this.#looking.signal).catch(() => {}); // It was cut short.
    return !this.#hasEnded;
  }

  end(): void {
    this.#hasEnded = true;
    this.#looking.abort(WITHDRAWN);
  }

  async #untilListening(processes: () => readonly number[]): Promise<void> {
    const sinceMs = this.#clock.now();
    do {
      const pauseMs = Math.max(LOOK_EVERY_MS, (this.#clock.now() - sinceMs) * SHARE_OF_PAUSE);
      await this.#clock.after(pauseMs, this.#looking.signal);
    } while (!(await isAnyListening(processes())));
  }
}
