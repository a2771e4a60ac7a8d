import type { Millis } from './ids.ts';

/** The only source of time. Monotonic; shared by all processes of one host, meaningless on another. */
export type Clock = {
  now(): Millis;
  /** Resolves after `delayMs`; rejects with the signal's reason when it aborts first. */
  readonly after: (delayMs: Millis, signal?: AbortSignal) => Promise<void>;
};

/** The longest delay of a Node timer. A longer one fires at once. */
export const LONGEST_TIMER_MS: Millis = 2 ** 31 - 1;

/** For timers that are set many times a second. An alarm needs no promise and no signal. */
export type AlarmClock = Clock & {
  /** Calls `ring` after `delayMs`, never at once. The returned function cancels the alarm. */
  alarm(delayMs: Millis, ring: () => void): () => void;
};

/**
 * The reason to abort a wait that is no longer needed. Without a reason an abort makes an
 * exception with a stack trace, which costs more than the wait.
 */
export const WITHDRAWN = 'withdrawn';

/** Regular work for single resources, such as a monitor, begins at multiples of this time. */
export const SLOT_MS: Millis = 200;

/** The next multiple of `everyMs`. Periodic checks that wake together can share one query of the kernel. */
export function nextMoment(now: Millis, everyMs: Millis): Millis {
  return (Math.floor(now / everyMs) + 1) * everyMs;
}
