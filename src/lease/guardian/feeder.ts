/**
 * Feeds the machine's watchdog while no group is up past its deadline. This is the last resort against a process that
 * cannot be killed or an address that cannot be blocked. The timer runs in the guardian's event loop, so a guardian
 * that hangs resets the machine too.
 *
 * Reference: src/lease/README.md, "Ownership and lease"; sanlock's `watchdog.c`.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Watchdog } from '../../linux/host/watchdog.ts';

export type FeederOptions = {
  readonly watchdog: Watchdog;
  readonly clock: Clock;
  /** Why the machine must be reset; null if all is well. */
  readonly trouble: () => string | null;
  readonly log: (line: string) => void;
};

/** One late turn of the event loop must not reset the machine. */
const TURNS_OF_A_TIMEOUT = 5;

/** Runs until `signal` aborts. Feeds again if the trouble ends in time. Never disarms the watchdog. */
export async function feedWatchdog(options: FeederOptions, signal: AbortSignal): Promise<void> {
  const { watchdog, clock, trouble, log } = options;
  const reset = `the machine is reset in ${watchdog.timeoutMs / 1000} s`;
  let logged: string | null = null;
  while (!signal.aborted) {
    const why = trouble();
    if (why === null) watchdog.feed();
    if (why !== logged) log(why === null ? 'the watchdog is fed again' : `${reset}: ${why}`);
    logged = why;
    await clock.after(watchdog.timeoutMs / TURNS_OF_A_TIMEOUT, signal).catch(() => {}); // Aborted.
  }
}
