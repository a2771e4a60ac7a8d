/**
 * Finds the addresses of peers that small packets reach, and packets of the full MTU do not.
 *
 * The mesh sends only small packets, so it never notices. The locks of a volume and the operator's own programs do.
 * Only `status` reads the result.
 */
import { type Clock, WITHDRAWN } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';

type MtuWatchOptions = {
  readonly clock: Clock;
  /** Of all peers on all interconnects, `host:port`. */
  readonly addresses: () => readonly string[];
  /** See `lostLargePings`. */
  readonly probe: (
    addresses: readonly string[],
    wait: () => Promise<void>,
  ) => Promise<ReadonlyMap<string, number>>;
};

const PAUSE_MS: Millis = 15_000;
const ANSWER_MS: Millis = 1_000;
/** A network that loses packets of all sizes rarely loses only the large one so often in a row. */
const LOSSES = 6;

export class MtuWatch {
  readonly #options: MtuWatchOptions;
  readonly #stopped = new AbortController();
  #losses = new Map<string, { readonly bytes: number; readonly count: number }>();

  constructor(options: MtuWatchOptions) {
    this.#options = options;
  }

  start(): void {
    this.#repeat().catch((error: unknown) => {
      if (!this.#stopped.signal.aborted) throw error;
    });
  }

  stop(): void {
    this.#stopped.abort(WITHDRAWN);
  }

  /** The size of the packets that get lost on the way to this address or back. */
  lostBytes(address: string): number | undefined {
    const { bytes, count = 0 } = this.#losses.get(address) ?? {};
    return count >= LOSSES ? bytes : undefined;
  }

  async #repeat(): Promise<void> {
    const { clock, addresses, probe } = this.#options;
    const { signal } = this.#stopped;
    const countOf = (address: string) => this.#losses.get(address)?.count ?? 0;
    while (!signal.aborted) {
      const isSure = [...this.#losses.values()].every(({ count }) => count >= LOSSES);
      if (isSure) await clock.after(PAUSE_MS, signal);
      const lost = await probe(addresses(), () => clock.after(ANSWER_MS, signal));
      this.#losses = new Map(
        [...lost].map(([address, bytes]) => [address, { bytes, count: countOf(address) + 1 }]),
      );
    }
  }
}
