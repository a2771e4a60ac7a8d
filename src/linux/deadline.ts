/** Bounds a wait by the injected clock. The caller gets an answer even if the work hangs on a dead disk. */
import { type Clock, WITHDRAWN } from '../lib/clock.ts';
import { HoldfastError } from '../lib/error.ts';
import type { Millis } from '../lib/ids.ts';

export type DeadlineOptions<T> = {
  readonly clock: Clock;
  readonly timeoutMs: Millis;
  /** Aborts the signal of the work early. The wait goes on until the work ends or the time is over. */
  readonly outer?: AbortSignal | undefined;
  /** Its signal aborts with ACTION_TIMED_OUT when the time is over. `renew` sets a new timeout, from now. */
  readonly work: (signal: AbortSignal, renew: (timeoutMs: Millis) => void) => Promise<T>;
  /** Gives the answer when the time is over. It may throw. */
  readonly late: () => T;
  /**
   * A stall of this process also stalls the work. So the time runs in two halves, one after the other,
   * and a stall of any length leaves the work one of them.
   */
  readonly forgivesStall?: boolean | undefined;
};

export async function withDeadline<T>(options: DeadlineOptions<T>): Promise<T> {
  const { clock, timeoutMs, outer, work, late } = options;
  const inner = new AbortController();
  let timer = new AbortController();
  const pass = (): void => inner.abort(outer?.reason);
  if (outer?.aborted) pass();
  outer?.addEventListener('abort', pass, { once: true });
  try {
    return await new Promise<T>((resolve, reject) => {
      const timeUp = (): void => {
        // First, so that work which rejects on the abort cannot overtake this answer.
        resolve(Promise.resolve().then(late));
        inner.abort(new HoldfastError('ACTION_TIMED_OUT', { timeoutMs: Math.round(timeoutMs) }));
      };
      const wait = (ms: Millis): void => {
        const { signal } = timer;
        const after = (partMs: Millis) => clock.after(Math.max(0, partMs), signal);
        const over = options.forgivesStall ? after(ms / 2).then(() => after(ms / 2)) : after(ms);
        over.then(timeUp, () => {}); // withdrawn
      };
      const renew = (ms: Millis): void => {
        if (timer.signal.aborted || inner.signal.aborted) return;
        timer.abort(WITHDRAWN);
        timer = new AbortController();
        wait(ms);
      };
      wait(timeoutMs);
      work(inner.signal, renew).then(resolve, reject);
    });
  } finally {
    outer?.removeEventListener('abort', pass);
    timer.abort(WITHDRAWN);
  }
}

/** For work that takes no signal: rejects with the signal's reason when it aborts. The work itself goes on. */
export function abortable<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const aborted = (): void => reject(signal.reason);
    if (signal.aborted) aborted();
    signal.addEventListener('abort', aborted, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', aborted));
  });
}

export type Bound = {
  readonly clock: Clock;
  readonly timeoutMs: Millis;
  readonly signal?: AbortSignal | undefined;
};

const SHORTEST_PAUSE_MS: Millis = 2;
const LONGEST_PAUSE_MS: Millis = 100;
/** A pause lasts this share of the wait so far, so it prolongs the wait by no more than that. */
const PAUSE_SHARE = 0.1;

/**
 * Polls for a state that is usually reached within milliseconds. False at the deadline.
 *
 * The pauses grow, because the daemon and the guardian have a higher priority than the process that they wait for. On
 * a slow machine, steady polling would take the CPU time that a killed process needs to end.
 */
export async function pollUntil(
  bound: Bound & { readonly longestPauseMs?: Millis },
  settled: () => boolean,
): Promise<boolean> {
  const { clock, timeoutMs, signal, longestPauseMs = LONGEST_PAUSE_MS } = bound;
  const beganMs = clock.now();
  while (!settled()) {
    const waitedMs = clock.now() - beganMs;
    if (waitedMs >= timeoutMs) return false;
    const pauseMs = Math.min(waitedMs * PAUSE_SHARE, longestPauseMs, timeoutMs - waitedMs);
    await clock.after(Math.max(SHORTEST_PAUSE_MS, Math.floor(pauseMs)), signal);
  }
  return true;
}
