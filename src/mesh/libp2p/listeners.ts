/**
 * Keeps one listener on each interconnect, at the address that this node should have now.
 *
 * A new listener starts before the old one stops. If the machine does not have the new address yet, the
 * old listener stays, and the next attempt follows a second later. A listener at a host name follows that name.
 */
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Interconnect } from '../../lib/ids.ts';
import { hostNameOf } from '../address.ts';
import type { ListenProblem } from '../mesh.ts';

type Addresses = ReadonlyMap<Interconnect, string>;
export type Listener = {
  readonly address: string;
  /** Only for a host name: whether the name has got another IP address. */
  readonly hasMoved?: () => Promise<boolean>;
  readonly stop: () => Promise<void>;
};

type ListenersOptions<One> = {
  readonly clock: Clock;
  /** @throws {HoldfastError} */
  readonly listen: (over: Interconnect, address: string) => Promise<One>;
  /** Called when `open` has changed, before the old listener stops. */
  readonly changed: () => void;
  readonly failed: (over: Interconnect, error: HoldfastError) => void;
};

const RETRY_MS = 1_000;
const NAME_CHECK_MS = 5_000;
/** No answer of a name server mends these. */
const LASTING = ['PORT_IN_USE', 'NAME_IS_LOOPBACK'];

export class Listeners<One extends Listener> {
  readonly open = new Map<Interconnect, One>();
  readonly #options: ListenersOptions<One>;
  #wanted: Addresses = new Map();
  /** The code of the last failed attempt on each interconnect. */
  readonly #codes = new Map<Interconnect, string>();
  #isRunning = false;
  #wake = new AbortController();
  #loop: Promise<void> = Promise.resolve();

  constructor(options: ListenersOptions<One>) {
    this.#options = options;
  }

  /** The wanted interconnects that have no listener, and why. */
  get problems(): readonly ListenProblem[] {
    return [...this.#codes]
      .filter(([over]) => this.#wanted.has(over) && !this.open.has(over))
      .map(([interconnect, code]) => ({ interconnect, code }));
  }

  want(addresses: Addresses): void {
    this.#wanted = addresses;
    this.#wake.abort();
  }

  /**
   * `spare` addresses stand in for wanted ones that fail. So a machine that was renumbered while it was off
   * can come back with a corrected file. One listener is enough, because the other addresses may come later.
   * A host name may have no address yet, or an outdated one. The node then starts without a listener, and keeps trying.
   * @throws {HoldfastError} an error of `listen` if no listener opens, or PORT_IN_USE if `needsFreePorts` is set;
   *   no listener is open then
   */
  async start(spare: Addresses, needsFreePorts: boolean): Promise<void> {
    const errors: HoldfastError[] = [];
    let waitsForName = false;
    for (const [over, address] of this.#wanted) {
      const error = await this.#listen(over, address);
      if (error === null) continue;
      errors.push(error);
      waitsForName ||= hostNameOf(address) !== null && !LASTING.includes(error.code);
      const other = spare.get(over) ?? address;
      if (other !== address) await this.#listen(over, other);
    }
    const isHopeless = this.open.size === 0 && !waitsForName;
    const fatal = errors.find(
      ({ code }) => isHopeless || (needsFreePorts && code === 'PORT_IN_USE'),
    );
    if (fatal !== undefined) {
      await this.stop();
      throw fatal;
    }
    this.#isRunning = true;
    this.#loop = this.#follow();
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    this.#wake.abort();
    await this.#loop;
    await Promise.all([...this.open.values()].map((listener) => listener.stop()));
    this.open.clear();
  }

  async #follow(): Promise<void> {
    const { clock, failed } = this.#options;
    while (this.#isRunning) {
      this.#wake = new AbortController();
      const { signal } = this.#wake;
      const ends: Promise<unknown>[] = [
        new Promise((woken) => signal.addEventListener('abort', woken)),
      ];
      for (const over of this.open.keys())
        if (!this.#wanted.has(over)) await this.#replace(over, null);
      for (const [over, address] of this.#wanted) {
        const listener = this.open.get(over);
        const isCurrent = listener?.address === address && !(await listener.hasMoved?.());
        const error = isCurrent ? null : await this.#listen(over, address);
        if (error !== null) failed(over, error);
        else if (hostNameOf(address) === null) continue;
        // The wait rejects only when the loop is woken.
        ends.push(clock.after(error ? RETRY_MS : NAME_CHECK_MS, signal).catch(() => undefined));
      }
      await Promise.race(ends);
    }
  }

  async #listen(over: Interconnect, address: string): Promise<HoldfastError | null> {
    try {
      await this.#replace(over, await this.#options.listen(over, address));
      return null;
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      this.#codes.set(over, error.code);
      return error;
    }
  }

  async #replace(over: Interconnect, next: One | null): Promise<void> {
    const old = this.open.get(over);
    if (next === null) this.open.delete(over);
    else this.open.set(over, next);
    this.#options.changed();
    await old?.stop();
  }
}
