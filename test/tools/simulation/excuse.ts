/**
 * How long P4 excuses what one machine shows after a freeze, and how much time that has been in all.
 *
 * - A machine that was frozen is excused for a moment, but its addresses are not. Their packet filter has run out.
 * - A machine whose clock stalled is *unaware*, and so is its packet filter. The excuse then covers addresses too.
 */
import type { Millis } from '../../../src/lib/ids.ts';

type WorldClock = { now(): Millis };

export class Excuse {
  readonly #clock: WorldClock;
  #thawedUntilMs: Millis = -Infinity;
  #unawareUntilMs: Millis = -Infinity;
  /** The excused time before `#countedToMs`. */
  #countedMs: Millis = 0;
  #countedToMs: Millis = 0;

  constructor(clock: WorldClock) {
    this.#clock = clock;
  }

  get holds(): boolean {
    return this.#clock.now() <= this.#untilMs;
  }

  get coversAddresses(): boolean {
    return this.#clock.now() <= this.#unawareUntilMs;
  }

  /** The time for which it has held so far. */
  get totalMs(): Millis {
    const endMs = Math.min(this.#clock.now(), this.#untilMs);
    return this.#countedMs + Math.max(0, endMs - this.#countedToMs);
  }

  thawed(forMs: Millis): void {
    this.#thawedUntilMs = Math.max(this.#thawedUntilMs, this.#count() + forMs);
  }

  unaware(forMs: Millis): void {
    this.#unawareUntilMs = this.#count() + forMs;
  }

  /** The machine has been shown its pause. Returns whether that shortens the excuse. */
  informed(withinMs: Millis): boolean {
    if (this.#clock.now() + withinMs >= this.#unawareUntilMs) return false;
    this.unaware(withinMs);
    return true;
  }

  /** The next boot inherits no excuse. */
  end(): void {
    this.#count();
    this.#thawedUntilMs = -Infinity;
    this.#unawareUntilMs = -Infinity;
  }

  get #untilMs(): Millis {
    return Math.max(this.#thawedUntilMs, this.#unawareUntilMs);
  }

  /** Returns the present time. */
  #count(): Millis {
    this.#countedMs = this.totalMs;
    this.#countedToMs = this.#clock.now();
    return this.#countedToMs;
  }
}
