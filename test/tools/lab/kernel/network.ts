/**
 * Four Ethernets in one namespace of the host, each a bridge, with a tap for every guest: 0 is the
 * SAN, 1 and 2 are the interconnects, 3 is the public network. The namespace holds .254 on each of
 * them: it is the client.
 *
 * A fault is a rule of one nftables table in the bridge family: frames vanish, nobody is told, and connections hang,
 * which is what a dead switch looks like. Several faults set in one call start at the same instant. It cannot take the
 * carrier away, because the guests' vector devices have none, and it cannot delay frames.
 */

import type { Journal } from '../journal.ts';
import { isOfANode, ownAddress } from '../routed/addresses.ts';
import { run } from './host.ts';

export type NetworkNumber = 0 | 1 | 2 | 3;
export const networks: readonly NetworkNumber[] = [0, 1, 2, 3];
/** The network of the clients and of the floating addresses. */
export const PUBLIC = 3;
export const networkNames = ['san', 'interconnect-1', 'interconnect-2', 'public'] as const;

/** What is cut: one guest's cable (both ways, or one way), or the way between two guests only. */
export type Cut =
  | {
      readonly guest: number;
      readonly network: NetworkNumber;
      readonly direction?: 'both' | 'from-guest' | 'to-guest';
      /** The cable loses only this share of its frames, at random. */
      readonly lossPercent?: number;
    }
  | { readonly between: readonly [number, number]; readonly network: NetworkNumber };

export const guestAddress = (guest: number, network: NetworkNumber): string =>
  `10.99.${network}.${10 + guest}`;
export const clientAddress = (network: NetworkNumber): string => `10.99.${network}.254`;
export const guestMac = (guest: number, network: NetworkNumber): string =>
  `02:bb:00:00:0${network}:${(16 + guest).toString(16)}`;
const clientMac = (network: NetworkNumber): string => `02:bb:00:00:0${network}:fe`;
export const tapOf = (guest: number, network: NetworkNumber): string => `g${guest}n${network}`;

const FAULT_TABLE = `table bridge lab {
  chain from { type filter hook prerouting priority -300; }
  chain between { type filter hook forward priority 0; }
  chain to { type filter hook postrouting priority 300; }
}
`;

export class Network {
  readonly namespace: string;
  /** Its lasting cuts are the rules of the table. */
  readonly #journal: Journal;
  readonly #isRouted: boolean;
  #lastChange: Promise<unknown> = Promise.resolve();

  constructor(namespace: string, journal: Journal, isRouted: boolean) {
    this.#isRouted = isRouted;
    this.namespace = namespace;
    this.#journal = journal;
  }

  /** Makes the namespace, the bridges, and taps for guests 0 to `lastGuest`; −1: no taps. */
  async up(lastGuest: number): Promise<void> {
    await run(['ip', 'netns', 'add', this.namespace]);
    const lines = ['link set lo up'];
    for (const n of networks) {
      // No snooping and no IPv6 chatter: what crosses a bridge is what the guests and the client say.
      // A MAC of its own: without one a bridge takes that of a port, and changes it when a host loses its
      // power, so that the others answer the client at an address that nobody has any more.
      const address = `address ${clientMac(n)}`;
      lines.push(`link add br${n} ${address} type bridge forward_delay 0 mcast_snooping 0`);
      lines.push(`addr add ${clientAddress(n)}/24 dev br${n}`, `link set br${n} up`);
      for (let guest = 0; guest <= lastGuest; guest += 1) {
        const tap = tapOf(guest, n);
        lines.push(`tuntap add dev ${tap} mode tap`, `link set ${tap} master br${n} up`);
      }
    }
    await run(['ip', '-n', this.namespace, '-batch', '-'], { input: `${lines.join('\n')}\n` });
    await this.#nft(FAULT_TABLE);
  }

  /** Frames vanish from now on, for all of these cuts at once. */
  async cut(...cuts: readonly Cut[]): Promise<void> {
    for (const cut of cuts) this.#journal.begin({ kind: 'cut', cut });
    await this.#writeRules();
  }

  /** Other cuts of the same cables stay. */
  async restore(...cuts: readonly Cut[]): Promise<void> {
    for (const cut of cuts) this.#journal.end({ kind: 'cut', cut });
    await this.#writeRules();
  }

  async restoreAll(): Promise<void> {
    await this.restore(...this.#cuts);
  }

  get #cuts(): readonly Cut[] {
    return this.#journal.lasting.flatMap((what) => (what.kind === 'cut' ? what.cut : []));
  }

  /** Replaces all rules in one transaction, after the changes that were asked for earlier. */
  async #writeRules(): Promise<void> {
    const rules = this.#cuts
      .flatMap(this.#isRouted ? routedRulesOf : rulesOf)
      .map((rule) => `add rule bridge lab ${rule} drop\n`);
    const write = () => this.#nft(`flush table bridge lab\n${rules.join('')}`);
    this.#lastChange = this.#lastChange.then(write, write);
    await this.#lastChange;
  }

  async #nft(script: string): Promise<void> {
    await run(['ip', 'netns', 'exec', this.namespace, 'nft', '-f', '-'], { input: script });
  }
}

/** The chain and the condition of each rule. */
function rulesOf(cut: Cut): readonly string[] {
  if ('between' in cut) {
    const [a, b] = cut.between.map((guest) => tapOf(guest, cut.network));
    return [`between iifname "${a}" oifname "${b}"`, `between iifname "${b}" oifname "${a}"`];
  }
  const tap = tapOf(cut.guest, cut.network);
  return inDirections(cut, `from iifname "${tap}"`, `to oifname "${tap}"`);
}

/** With one NIC, a cut of the interconnect drops what the nodes send each other, as a wrong firewall rule does. */
function routedRulesOf(cut: Cut): readonly string[] {
  if (cut.network !== 1) return rulesOf(cut);
  const from = (guest: number) => `from iifname "${tapOf(guest, PUBLIC)}"`;
  if ('between' in cut) {
    const [a, b] = cut.between;
    return [`${from(a)} ip daddr ${ownAddress(b)}`, `${from(b)} ip daddr ${ownAddress(a)}`];
  }
  const to = `to oifname "${tapOf(cut.guest, PUBLIC)}"`;
  return inDirections(
    cut,
    `${from(cut.guest)} ${isOfANode('daddr')}`,
    `${to} ${isOfANode('saddr')}`,
  );
}

function inDirections(
  { direction, lossPercent }: Extract<Cut, { guest: number }>,
  fromGuest: string,
  toGuest: string,
): readonly string[] {
  const share = lossPercent === undefined ? '' : ` numgen random mod 100 < ${lossPercent}`;
  return [
    ...(direction === 'to-guest' ? [] : [fromGuest + share]),
    ...(direction === 'from-guest' ? [] : [toGuest + share]),
  ];
}
