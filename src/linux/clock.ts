/**
 * The production clock: CLOCK_MONOTONIC, in milliseconds. Daemon and guardian read the same value. It means nothing on
 * another host, and it stops while the machine is suspended.
 *
 * Reference: libuv `uv_hrtime` (CLOCK_MONOTONIC), clock_gettime(2).
 */
import { type AlarmClock, LONGEST_TIMER_MS } from '../lib/clock.ts';
import type { Millis } from '../lib/ids.ts';

export const monotonicClock: AlarmClock = {
  now: monotonicNow,

  alarm(delayMs: Millis, ring: () => void): () => void {
    const dueMs = monotonicNow() + delayMs;
    let timer: NodeJS.Timeout;
    // A timer of the loop may fire a fraction of a millisecond early; this one never does.
    const wait = (): void => {
      const leftMs = dueMs - monotonicNow();
      if (leftMs > 0) timer = setTimeout(wait, Math.min(Math.ceil(leftMs), LONGEST_TIMER_MS));
      else ring();
    };
    timer = setTimeout(wait, Math.min(Math.max(0, Math.ceil(delayMs)), LONGEST_TIMER_MS));
    return () => clearTimeout(timer);
  },

  after(delayMs: Millis, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const withdraw = monotonicClock.alarm(delayMs, () => {
        signal?.removeEventListener('abort', aborted);
        resolve();
      });
      const aborted = () => {
        withdraw();
        reject(signal?.reason);
      };
      signal?.addEventListener('abort', aborted, { once: true });
    });
  },
};

/** Milliseconds since 1970. It may jump, so no safety rule may depend on it. */
export function wallMs(): Millis {
  return Date.now();
}

function monotonicNow(): Millis {
  const [seconds, nanoseconds] = process.hrtime();
  return seconds * 1e3 + nanoseconds / 1e6;
}
