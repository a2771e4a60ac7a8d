/**
 * Repeats the announcement of an address, because frames get lost and some ARP caches keep a wrong entry for hours. It
 * sends a burst at the start and when the way to the device changes, and then one announcement a minute.
 *
 * It also renews the address, which the kernel drops after a minute. So an address does not outlive both daemon and
 * guardian for long.
 *
 * The frames bypass the packet filter. So the announcer asks the filter before each one, and stays silent after a long
 * freeze. After a shorter one the filter is still open, although another node may serve the address. So the announcer
 * also waits until the daemon has checked its lease.
 */
import { type Clock, nextMoment, WITHDRAWN } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';
import { announce } from '../../../linux/network/announce.ts';
import { countPortChanges, watchLinks } from '../../../linux/network/link-events.ts';
import { addAddress, addressState, findLink, type Link } from '../../../linux/network/network.ts';
import type { PacketFilter } from '../../../linux/network/packet-filter.ts';

export type AnnouncerOptions = {
  readonly device: string;
  readonly address: string;
  readonly clock: Clock;
  readonly filter: Pick<PacketFilter, 'liveUntilMs'>;
  /** See `ActionContext`. */
  readonly isLeaseChecked: () => boolean;
  readonly log: (line: string) => void;
};

/** Pauses of a burst; after it `REFRESH_MS` forever. */
const BURST_MS: readonly Millis[] = [20, 100, 300, 700, 1_500, 3_000];
const REFRESH_MS: Millis = 60_000;
/** The lifetime of the address in the kernel. */
export const LIFETIME_S = 60;
const RENEW_MS: Millis = (LIFETIME_S * 1_000) / 3;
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
  #renewedMs: Millis;
  #waiting = new AbortController();
  #renewing: Promise<void> = Promise.resolve();

  constructor(options: AnnouncerOptions) {
    this.#options = options;
    this.#renewedMs = options.clock.now();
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

  /** Waits for a running renewal, which could otherwise bring back a removed address. */
  async stop(): Promise<void> {
    this.#stopped.abort(WITHDRAWN);
    this.#waiting.abort(WITHDRAWN);
    await this.#renewing;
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
    const { clock, filter, address, device } = this.#options;
    while (!this.#stopped.signal.aborted) {
      const dueMs = Math.min(this.#nextMs, this.#renewedMs + RENEW_MS);
      this.#waiting = new AbortController();
      // A link event, a new burst or the stop ends the wait early.
      await clock.after(Math.max(0, dueMs - clock.now()), this.#waiting.signal).catch(() => {});
      if (this.#stopped.signal.aborted) return;
      const through = await findLink(device);
      const changed = wayTo(through) !== this.#way;
      const back = changed && through?.carrier === true;
      this.#way = wayTo(through);
      // The kernel takes its routes from a device that goes down.
      if (back) this.#renewedMs = -Infinity;
      this.#renewing = this.#renew().catch((error: unknown) =>
        this.#options.log(`renewal of ${address}: ${String(error)}`),
      );
      await this.#renewing;
      if (back) this.#burst = 0;
      else if (clock.now() < this.#nextMs) continue;
      if (through?.carrier) this.#send(through, await filter.liveUntilMs(address));
      else this.#schedule();
    }
  }

  /** Never brings back an address that was removed. */
  async #renew(): Promise<void> {
    const { clock, device, address } = this.#options;
    if (clock.now() - this.#renewedMs < RENEW_MS) return;
    this.#renewedMs = clock.now();
    const state = await addressState(device, address);
    if (state === 'absent' || state === 'duplicate' || this.#stopped.signal.aborted) return;
    await addAddress(device, address, LIFETIME_S);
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
