/**
 * Repeats the announcement of an address, because frames get lost and some ARP caches keep a wrong entry for hours. It
 * sends a burst at the start and when the way to the device changes, and then one announcement a minute.
 *
 * The frames bypass the packet filter. So the announcer asks the filter before each one, and stays silent after a long
 * freeze. After a shorter one the filter is still open, although another node may serve the address. So the announcer
 * also waits until the daemon has checked its lease.
 */
import { type Clock, nextMoment, WITHDRAWN } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';
import { announce } from '../../../linux/network/announce.ts';
import { countPortChanges, watchLinks } from '../../../linux/network/link-events.ts';
import { findLink, type Link } from '../../../linux/network/network.ts';
import type { PacketFilter } from '../../../linux/network/packet-filter.ts';

export type AnnouncerOptions = {
  readonly device: string;
  readonly address: string;
  readonly clock: Clock;
  readonly filter: Pick<PacketFilter, 'liveUntilMs'>;
  /** See `ActionContext`. */
  readonly isLeaseChecked: () => boolean;
  /** The carrier is back. The kernel takes its routes from a device that goes down. */
  readonly restoreRoute: () => Promise<void>;
  readonly log: (line: string) => void;
};

/** Pauses of a burst; after it `REFRESH_MS` forever. */
const BURST_MS: readonly Millis[] = [20, 100, 300, 700, 1_500, 3_000];
const REFRESH_MS: Millis = 60_000;
/** The way to the device is also looked at without an event. */
const LOOK_EVERY_MS: Millis = 20_000;
/** After the burst, an announcement waits for a full second. That way, many addresses share one query of the filter. */
const TOGETHER_MS: Millis = 1_000;
/** The first and the longest pause while an announcement waits for the check of the lease. */
const RETRY_AFTER_MS: Millis = 2;
const RETRY_EVERY_MS: Millis = 250;

export class Announcer {
  readonly #options: AnnouncerOptions;
  readonly #stopped = new AbortController();
  #burst = 0;
  #retryMs = RETRY_AFTER_MS;
  #nextMs: Millis = Infinity;
  /** The last answer of `wayTo`. */
  #way = '';
  #waiting = new AbortController();

  constructor(options: AnnouncerOptions) {
    this.#options = options;
  }

  start(): void {
    watchLinks(this.#stopped.signal, async () => {
      const found = await findLink(this.#options.device);
      if (wayTo(found) !== this.#way) this.#waiting.abort(WITHDRAWN);
    });
    this.#repeat().catch((error: unknown) => {
      if (!this.#stopped.signal.aborted) this.#options.log(`announcer: ${String(error)}`);
    });
  }

  stop(): void {
    this.#stopped.abort(WITHDRAWN);
    this.#waiting.abort(WITHDRAWN);
  }

  /** Once now, and a burst in the background. `liveUntilMs` is the filter's latest answer. */
  announce(through: Link, liveUntilMs: Millis): void {
    this.#burst = 0;
    this.#way = wayTo(through);
    this.#send(through, liveUntilMs);
    this.#waiting.abort(WITHDRAWN);
  }

  /** Begins a new burst in the background. */
  announceAgain(): void {
    this.#burst = 0;
    this.#nextMs = this.#options.clock.now();
    this.#waiting.abort(WITHDRAWN);
  }

  async #repeat(): Promise<void> {
    const { clock, filter, address, device, restoreRoute } = this.#options;
    while (!this.#stopped.signal.aborted) {
      const pauseMs = Math.min(Math.max(0, this.#nextMs - clock.now()), LOOK_EVERY_MS);
      this.#waiting = new AbortController();
      // A link event, a new burst or the stop ends the wait early.
      await clock.after(pauseMs, this.#waiting.signal).catch(() => {});
      if (this.#stopped.signal.aborted) return;
      const through = await findLink(device);
      const changed = wayTo(through) !== this.#way;
      const back = changed && through?.carrier === true;
      this.#way = wayTo(through);
      if (back) {
        await restoreRoute();
        this.#burst = 0;
      } else if (clock.now() < this.#nextMs) continue;
      if (through?.carrier) this.#send(through, await filter.liveUntilMs(address));
      else this.#schedule();
    }
  }

  #send(through: Link, liveUntilMs: Millis): void {
    const { address, clock, isLeaseChecked, log } = this.#options;
    if (this.#stopped.signal.aborted) return;
    if (!isLeaseChecked()) {
      this.#nextMs = clock.now() + this.#retryMs;
      this.#retryMs = Math.min(2 * this.#retryMs, RETRY_EVERY_MS);
      return;
    }
    this.#retryMs = RETRY_AFTER_MS;
    try {
      if (clock.now() < liveUntilMs) announce(through, address);
    } catch (error) {
      // The monitor sees a device that is gone; an announcement is repeated anyway.
      log(`announcement of ${address}: ${String(error)}`);
    }
    this.#schedule();
  }

  #schedule(): void {
    const now = this.#options.clock.now();
    const pauseMs = BURST_MS[this.#burst];
    this.#nextMs =
      pauseMs === undefined ? nextMoment(now + REFRESH_MS, TOGETHER_MS) : now + pauseMs;
    this.#burst += 1;
  }
}

/**
 * Changes when switches or neighbours must learn the address again:
 * - The carrier was lost, also between two looks.
 * - The device has another MAC address. A bridge takes the lowest one of its ports.
 * - A bond has changed its port. The kernel then announces nothing for a bridge on that bond.
 */
function wayTo(device: Link | null): string {
  return `${device?.carrierChanges} ${device?.mac} ${countPortChanges()}`;
}
