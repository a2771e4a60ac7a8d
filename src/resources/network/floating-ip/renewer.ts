/**
 * Renews the lifetime of an address. The kernel drops the address a minute after the last renewal, so it does not
 * outlive both daemon and guardian for long.
 */
import { type Clock, nextMoment, SLOT_MS, WITHDRAWN } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';
import { addAddress, addressState } from '../../../linux/network/network.ts';

export type RenewerOptions = {
  readonly device: string;
  readonly address: string;
  readonly isRouted?: boolean;
  readonly clock: Clock;
  readonly log: (line: string) => void;
};

/** The lifetime of the address in the kernel. */
export const LIFETIME_S = 60;
const RENEW_MS: Millis = (LIFETIME_S * 1_000) / 3;

export class Renewer {
  readonly #options: RenewerOptions;
  readonly #stopped = new AbortController();
  /** The last renewal. It never rejects. */
  #renewing: Promise<void> = Promise.resolve();

  constructor(options: RenewerOptions) {
    this.#options = options;
  }

  start(): void {
    this.#repeat().catch((error: unknown) => {
      if (!this.#stopped.signal.aborted) this.#options.log(`renewer: ${String(error)}`);
    });
  }

  /** Waits for a running renewal, which could otherwise bring back a removed address. */
  async stop(): Promise<void> {
    this.#stopped.abort(WITHDRAWN);
    await this.#renewing;
  }

  /** Also restores the route to the network of the address. It never rejects. */
  renew(): Promise<void> {
    const { address, log } = this.#options;
    this.#renewing = this.#renewing
      .then(() => this.#addAgain())
      .catch((error: unknown) => log(`renewal of ${address}: ${String(error)}`));
    return this.#renewing;
  }

  async #repeat(): Promise<void> {
    const { clock } = this.#options;
    for (;;) {
      const now = clock.now();
      await clock.after(nextMoment(now + RENEW_MS - SLOT_MS, SLOT_MS) - now, this.#stopped.signal);
      await this.renew();
    }
  }

  /** Never brings back an address that was removed. */
  async #addAgain(): Promise<void> {
    const { device, address, isRouted = false } = this.#options;
    const state = await addressState(device, address);
    if (state === 'absent' || state === 'duplicate' || this.#stopped.signal.aborted) return;
    await addAddress(device, address, LIFETIME_S, { isRouted });
  }
}
