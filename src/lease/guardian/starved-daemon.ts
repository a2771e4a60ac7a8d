/**
 * Takes the daemon out of the real-time class while the kernel throttles that class. Only a daemon that has mounted a
 * volume is real-time.
 *
 * If a machine freezes while a real-time process runs, Linux before 6.12 charges the whole gap to that class. No
 * real-time process runs until the debt is paid: after a freeze of an hour, the daemon stalls for another hour.
 * The guardian is an ordinary process. It acts when the daemon has been runnable for a second without running.
 *
 * Reference: sched(7), "Limiting the CPU usage"; Linux 6.1 kernel/sched/rt.c, update_curr_rt().
 */
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';

export type StarvedDaemonOptions = {
  readonly clock: Clock;
  /** Changes whenever the daemon ran; null when it does not want to run. */
  readonly progress: () => string | null;
  readonly isRealTime: () => boolean;
  /** Returns whether the change succeeded. */
  readonly setRealTime: (realTime: boolean) => boolean;
  readonly log: (line: string) => void;
};

const LOOK_EVERY_MS: Millis = 250;
/** Nothing can be done for an ordinary daemon, so the guardian only checks that it still is one. */
const ORDINARY_LOOK_EVERY_MS: Millis = 2_000;
const STARVED_AFTER_MS: Millis = 1_000;
/** The kernel takes 0.95 s off the debt in each second. */
const PAID_BACK = 0.95;
const LEAST_AWAY_MS: Millis = 10_000;

export class StarvedDaemon {
  readonly #options: StarvedDaemonOptions;
  #progress: string | null = null;
  #sinceMs: Millis = 0;
  /** The longest time that this process itself stalled since the daemon was last seen idle. */
  #gapMs: Millis = 0;
  #backAtMs: Millis = Infinity;

  constructor(options: StarvedDaemonOptions) {
    this.#options = options;
  }

  async watch(signal: AbortSignal): Promise<void> {
    const { clock, isRealTime } = this.#options;
    while (!signal.aborted) {
      const isOrdinary = this.#backAtMs === Infinity && !isRealTime();
      const pauseMs = isOrdinary ? ORDINARY_LOOK_EVERY_MS : LOOK_EVERY_MS;
      const dueMs = clock.now() + pauseMs;
      await clock.after(pauseMs, signal).catch(() => {}); // Aborted.
      this.#look(clock.now(), clock.now() - dueMs);
    }
  }

  #look(now: Millis, lateMs: Millis): void {
    const { progress, isRealTime, setRealTime, log } = this.#options;
    this.#gapMs = Math.max(this.#gapMs, lateMs);
    if (now >= this.#backAtMs) {
      this.#backAtMs = Infinity;
      if (setRealTime(true)) log('The daemon has real-time priority again.');
    }
    const seen = progress();
    const stoodStill = lateMs >= STARVED_AFTER_MS; // The guardian too, so its last look proves nothing.
    if (seen === null || seen !== this.#progress || stoodStill) {
      if (seen === null && !stoodStill) this.#gapMs = 0;
      this.#progress = seen;
      this.#sinceMs = now;
      return;
    }
    if (now - this.#sinceMs < STARVED_AFTER_MS || !isRealTime() || !setRealTime(false)) return;
    const awayMs = this.#gapMs / PAID_BACK + LEAST_AWAY_MS;
    this.#backAtMs = now + awayMs;
    const seconds = Math.round(awayMs / 1000);
    const taken = 'Real-time priority was taken away for now, because this machine paused.';
    log(`${taken} It comes back by itself in ${seconds} s.`);
  }
}
