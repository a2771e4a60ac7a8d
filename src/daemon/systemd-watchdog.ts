/**
 * Tells systemd that the event loop runs, and gives it one line of status. If the daemon hangs, systemd
 * kills it, and the guardian tears its groups down. A node without a majority still counts as alive.
 *
 * The watchdog's timeout follows the lease, so systemd kills a daemon only after its lease has ended. An earlier kill
 * would end a group that the lease forgives. It would also break P4 after a pause of the machine: only the daemon can
 * learn that its groups have moved, and the guardian would keep them for the next daemon until the lease ends.
 *
 * The timeout does not follow an extension. No other node takes a group while an extension lasts, and a new daemon can
 * adopt the groups of a hung one.
 *
 * Reference: sd_notify(3), WATCHDOG_USEC.
 */
import type { AlarmClock } from '../lib/clock.ts';
import type { Millis } from '../lib/ids.ts';
import type { Supervisor } from '../linux/host/sd-notify.ts';
import type { Context } from './context.ts';

export type SystemdWatchdogOptions = {
  /** Null: systemd did not start this daemon. */
  readonly supervisor: Pick<Supervisor, 'watchdogMs' | 'tell'> | null;
  readonly clock: AlarmClock;
  readonly runtime: { readonly isRunning: boolean };
  readonly summary: () => string;
  /** See `longestLeaseMs`. */
  readonly leaseMs: () => Millis;
};

/** Two would be too few, because a datagram may be lost or late. */
const SIGNS_PER_WATCHDOG = 3;
const LONGEST_WAIT_MS: Millis = 2_000;
/** The last renewal may come one wait after the last sign of life. The second wait covers a late timer. */
const BEYOND_THE_LEASE_MS: Millis = 2 * LONGEST_WAIT_MS;

/** No ordinary lease of this node lasts longer. A grant may show a longer lease before the replica does. */
export function longestLeaseMs(
  { config, replica, lease }: Context<'config' | 'replica' | 'lease'>,
  now: Millis,
): Millis {
  const committedMs = replica.state.timing?.longestLeaseMs ?? config.timeouts.leaseMs;
  return lease.isExtended ? committedMs : Math.max(committedMs, lease.remainingMs(now));
}

export class SystemdWatchdog {
  readonly #options: SystemdWatchdogOptions;
  #cancel: (() => void) | null = null;
  #status = '';

  constructor(options: SystemdWatchdogOptions) {
    this.#options = options;
  }

  start(): void {
    const { supervisor, clock, runtime, summary, leaseMs } = this.#options;
    if (supervisor === null || !runtime.isRunning) return;
    if (supervisor.watchdogMs !== null) {
      // Each sign of life repeats the timeout, because a datagram may be lost.
      const timeoutMs = Math.max(supervisor.watchdogMs, leaseMs() + BEYOND_THE_LEASE_MS);
      supervisor.tell({ WATCHDOG: 1, WATCHDOG_USEC: Math.ceil(timeoutMs) * 1_000 });
    }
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
