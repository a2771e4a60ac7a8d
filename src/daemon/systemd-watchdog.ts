/**
 * Tells systemd that the event loop runs, and gives it one line of status. If the daemon hangs, systemd
 * kills it, and the guardian tears its groups down. A node without a majority still counts as alive.
 */
import type { AlarmClock } from '../lib/clock.ts';
import type { Millis } from '../lib/ids.ts';
import type { Supervisor } from '../linux/host/sd-notify.ts';

export type SystemdWatchdogOptions = {
  /** Null: systemd did not start this daemon. */
  readonly supervisor: Pick<Supervisor, 'watchdogMs' | 'tell'> | null;
  readonly clock: AlarmClock;
  readonly runtime: { readonly isRunning: boolean };
  readonly summary: () => string;
};

/** Two would be too few, because a datagram may be lost or late. */
const SIGNS_PER_WATCHDOG = 3;
const LONGEST_WAIT_MS: Millis = 2_000;

export class SystemdWatchdog {
  readonly #options: SystemdWatchdogOptions;
  #cancel: (() => void) | null = null;
  #status = '';

  constructor(options: SystemdWatchdogOptions) {
    this.#options = options;
  }

  start(): void {
    const { supervisor, clock, runtime, summary } = this.#options;
    if (supervisor === null || !runtime.isRunning) return;
    if (supervisor.watchdogMs !== null) supervisor.tell({ WATCHDOG: 1 });
    const status = summary();
    if (status !== this.#status) supervisor.tell({ STATUS: status });
    this.#status = status;
    const everyMs = (supervisor.watchdogMs ?? Infinity) / SIGNS_PER_WATCHDOG;
    this.#cancel = clock.alarm(Math.min(LONGEST_WAIT_MS, everyMs), () => this.start());
  }

  stop(): void {
    this.#cancel?.();
  }

  /** systemd begins to watch only after this. */
  ready(): void {
    this.#status = this.#options.summary();
    this.#options.supervisor?.tell({ READY: 1, STATUS: this.#status });
  }

  /** The signs of life go on while the groups stop. */
  stopping(): void {
    this.#options.supervisor?.tell({ STOPPING: 1 });
  }
}
