/**
 * Asks the network whether another machine has an address, before the first use of that address.
 *
 * Each probe holds a socket that reads all ARP or IPv6 frames of its device. A file may bring a thousand new
 * addresses, so those that start together share their probes.
 *
 * Reference: RFC 5227 §2.1 and RFC 4862 §5.4, with shorter pauses.
 */
import type { Clock } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';
import { parseAddress } from '../../../linux/network/address.ts';
import { probeDuplicates } from '../../../linux/network/announce.ts';
import { deviceFor, findLink } from '../../../linux/network/network.ts';

/** One lost frame must not make an address look free. */
const PROBES = 3;
const ANSWER_WITHIN_MS: Millis = 100;
const COLLECT_MS: Millis = 20;
/** More frames at once could overflow the buffer of the socket. */
const LARGEST_BATCH = 64;

type Batch = {
  readonly addresses: string[];
  readonly holders: Promise<ReadonlyMap<string, string>>;
};

export class DuplicateCheck {
  readonly #clock: Clock;
  readonly #probe: typeof probeDuplicates;
  /** The batches that have sent no probe yet, by device and address family. */
  readonly #collecting = new Map<string, Batch>();

  constructor(clock: Clock, probe = probeDuplicates) {
    this.#clock = clock;
    this.#probe = probe;
  }

  /** The MAC address of another machine that has the address, or null. @throws HoldfastError as `probeDuplicates` */
  async holderOf(device: string, address: string): Promise<string | null> {
    const key = `${device} ${parseAddress(address).family}`;
    let batch = this.#collecting.get(key);
    if (batch === undefined || batch.addresses.length === LARGEST_BATCH) {
      const addresses: string[] = [];
      batch = { addresses, holders: this.#run(key, device, addresses) };
      this.#collecting.set(key, batch);
    }
    batch.addresses.push(address);
    return (await batch.holders).get(address) ?? null;
  }

  /** The same on the device that has the address's network. Null also if no Ethernet device other than `except` has. */
  async holderInNetworkOf(address: string, except?: string): Promise<string | null> {
    const device = await deviceFor(address);
    const found = device === null || device === except ? null : await findLink(device);
    if (!found?.carrier || !/^(..:){5}..$/.test(found.mac)) return null;
    return await this.holderOf(found.name, address);
  }

  async #run(key: string, device: string, addresses: readonly string[]) {
    await this.#clock.after(COLLECT_MS);
    this.#collecting.delete(key);
    const bound = { clock: this.#clock, timeoutMs: ANSWER_WITHIN_MS };
    const holders = new Map<string, string>();
    for (let probe = 0; probe < PROBES; probe += 1) {
      const answers = await this.#probe(device, addresses, bound);
      for (const [address, mac] of answers) holders.set(address, mac);
    }
    return holders;
  }
}
