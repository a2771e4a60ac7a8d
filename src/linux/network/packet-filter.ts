/**
 * Makes the kernel enforce the lease, because a frozen process cannot remove its own address.
 *
 * A packet to or from a *guarded* address passes only while the address is *live*: it is in the set *open*, and the
 * *gate* has its element. That element times out with the node's lease, so one change renews all addresses. "Guarded"
 * has no timeout, so the filter fails closed.
 *
 * An operator may flush the rule set, or load a saved copy of these tables in place of them or on top of them. So each
 * list of open addresses has a random *stamp*. A renewal writes the list again unless it finds that stamp and no other.
 *
 * A guarded address may also be *suspended*. Then this machine's own programs cannot reach it on another machine.
 *
 * The filter covers IP (also forwarded), ARP and IPv6 neighbour advertisements. It does not cover packet sockets:
 * their users ask `liveUntilMs` first. All state is in the kernel, so both daemon and guardian can call each method.
 *
 * Reference: nft(8) "SETS" timeout, "RULESET"; netfilter hooks of families inet and arp.
 */
// Not `node:crypto`: the guardian would load it for this one hash.
import { sha256 } from '@noble/hashes/sha2.js';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { KeyedMutex } from '../keyed-mutex.ts';
import { SharedQuery } from '../shared-query.ts';
import { type Address, parseAddress } from './address.ts';
import { canonical, liveAddressesIn, stampsIn } from './filter-listing.ts';
import { type Nftables, nftables } from './nftables.ts';

/**
 * - `layers`: the families inet and arp, which see every packet of this machine. The ordinary case.
 * - `bridge`: only the family bridge, for user-mode Linux. It guards only addresses on a bridge.
 */
type FilterLayout = 'layers' | 'bridge';
/** `canReject`: the kernel has the statement `reject`, which is a module of its own. */
type Abilities = { readonly layout: FilterLayout; readonly canReject: boolean };
type Place = Abilities & { readonly table: string };

export type PacketFilterOptions = {
  readonly clusterId: string;
  readonly clock: Clock;
  /** Default: the library, or the command where there is none. */
  readonly nftables?: Nftables;
};

type AddressSet = 'guarded' | 'open' | 'suspended';
type Lines = (place: Place, addresses: readonly Address[]) => readonly string[];
/** `addresses` are joined by commas. */
type List = { readonly addresses: string; readonly stamp: number };
type Change = {
  readonly lines: Lines;
  readonly addresses: Address[];
  readonly done: Promise<void>;
};

/** An element may outlive the asked moment by this much; a machine that stalled is caught by it. */
const OVERSHOOT_MS: Millis = 5;
/** A large transaction takes longer than the overshoot. Its elements end earlier, so that one attempt suffices. */
const MARGIN_PER_ADDRESS_MS: Millis = 0.1;
/** The stamp of a list from which an address was removed. */
const NO_LIST = 0;
const LARGEST_STAMP = 0xffff_ffff;
/** A rule set in the oldest layout has no stamp, but this element of the gate. A saved copy outlasts upgrades. */
const OLD_MARK = '0xffff';
/** Longer than any group stays suspended. It ends a suspension whose `forget` was lost with a guardian. */
export const LONGEST_SUSPENSION_MS: Millis = 15 * 60_000;

/** Numbers, because nftables looks names up in /etc/protocols, which a small system lacks. */
const TCP_AND_ICMP = '{ 6, 1, 58 }';

/** The best ones first. */
const ABILITIES = [
  { layout: 'layers', canReject: true },
  { layout: 'layers', canReject: false },
  { layout: 'bridge', canReject: false },
] as const satisfies readonly Abilities[];

export class PacketFilter {
  /** Name of the tables, one for each of the families inet and arp. */
  readonly table: string;
  readonly #clock: Clock;
  #engine: Nftables | undefined;
  #abilities: Abilities | null = null;
  /** The list that this process has put into the set `open`. Null: the kernel may have another one. */
  #listed: List | null = null;
  /** What this process has opened or blocked and not forgotten, by `canonical` form. Each new list guards it again. */
  readonly #guarded = new Map<string, Address>();
  readonly #changes = new KeyedMutex();
  /** The newest change, until its transaction begins. */
  #queued: Change | null = null;
  readonly #liveAddresses = new SharedQuery(() => this.#readLiveAddresses());

  constructor(options: PacketFilterOptions) {
    this.table = tableOf(options.clusterId);
    this.#clock = options.clock;
    this.#engine = options.nftables;
  }

  /**
   * From now on these addresses are silent unless live, and they are not suspended. Also fixes the tables.
   *
   * @throws HoldfastError PACKET_FILTER_FAILED
   */
  async guard(addresses: readonly string[]): Promise<void> {
    await this.#tend(addresses, installing);
  }

  /**
   * Guards the addresses and opens them until `untilMs` (monotonic). The same transaction closes all others. An empty
   * list changes nothing. Returns whether they are open.
   *
   * A stall during the call would lengthen the timeout, so the call measures itself and corrects. A slow
   * machine is no reason to block: it tries with a wider margin for as long as the lease lasts.
   *
   * @throws HoldfastError PACKET_FILTER_FAILED
   */
  async open(addresses: readonly string[], untilMs: Millis): Promise<boolean> {
    if (addresses.length === 0) return false;
    await this.#checkStamp();
    let marginMs = Math.floor(addresses.length * MARGIN_PER_ADDRESS_MS);
    for (;;) {
      const beganMs = this.#clock.now();
      const timeoutMs = Math.floor(untilMs - beganMs - marginMs);
      if (timeoutMs < 1) break;
      await this.#write(addresses, timeoutMs);
      const tookMs = this.#clock.now() - beganMs;
      if (tookMs <= marginMs + OVERSHOOT_MS) return true;
      marginMs = Math.min(2 * tookMs, (untilMs - this.#clock.now()) / 2);
    }
    await this.block(addresses);
    return false;
  }

  /** Renews only the gate if the kernel still has this list. */
  async #write(addresses: readonly string[], timeoutMs: Millis): Promise<void> {
    const place = await this.#place();
    if (this.#listed?.addresses === addresses.join()) {
      const renewal = openingGate(place, this.#listed.stamp, timeoutMs);
      if ((await this.#nftables().apply(renewal.join('\n'))).ok) return;
    }
    const stamp = 1 + Math.floor(Math.random() * LARGEST_STAMP);
    this.#remember(addresses);
    await this.#tend(addresses, (_, all) => [
      ...guarding(place, [...this.#guarded.values()]),
      ...listing(place, all, stamp),
      ...openingGate(place, stamp, timeoutMs),
    ]);
    this.#listed = { addresses: addresses.join(), stamp };
  }

  /** A copy that is loaded without a flush adds its stamp, and opens its addresses. No transaction would notice. */
  async #checkStamp(): Promise<void> {
    if (this.#listed === null) return;
    const table = `${mainFamily(await this.layout())} ${this.table}`;
    const { output } = await this.#nftables().apply(`list set ${table} stamp`);
    if (stampsIn(output).length !== 1) this.#listed = null;
  }

  #remember(addresses: readonly string[]): void {
    for (const address of addresses) this.#guarded.set(canonical(address), parseAddress(address));
  }

  /**
   * Silence at once. The addresses stay guarded, and the next `open` that names them opens them again.
   *
   * @throws HoldfastError PACKET_FILTER_FAILED
   */
  async block(addresses: readonly string[]): Promise<void> {
    await this.#silence(addresses, silencing);
  }

  /**
   * Blocks the addresses, and refuses this machine's new connections to them until `guard` or `forget`. Otherwise the
   * stop command of a group that has lost its lease would connect to the next owner, and stop the service there.
   *
   * @throws HoldfastError PACKET_FILTER_FAILED
   */
  async suspend(addresses: readonly string[]): Promise<void> {
    await this.#silence(addresses, suspending);
  }

  async #silence(addresses: readonly string[], lines: Lines): Promise<void> {
    if (addresses.length === 0) return;
    this.#listed = null;
    this.#remember(addresses);
    await this.#tend(addresses, lines);
  }

  /** Neither guarded, live nor suspended any more: only for an address that this machine does not have. */
  async forget(addresses: readonly string[]): Promise<void> {
    if (addresses.length === 0) return;
    this.#listed = null;
    for (const address of addresses) this.#guarded.delete(canonical(address));
    await this.#tend(addresses, forgetting);
  }

  /** What the kernel says now: may packets of this address pass? */
  async isLive(address: string): Promise<boolean> {
    return (await this.liveUntilMs(address)) > this.#clock.now();
  }

  /** When the address falls silent without a renewal (monotonic). A moment in the past if it is silent now. */
  async liveUntilMs(address: string): Promise<Millis> {
    return (await this.#liveAddresses.ask()).get(canonical(address)) ?? -Infinity;
  }

  /** Lists the whole table, because a query for a missing element takes 10 ms with a thousand addresses. */
  async #readLiveAddresses(): Promise<ReadonlyMap<string, Millis>> {
    const table = `${mainFamily(await this.layout())} ${this.table}`;
    const beganMs = this.#clock.now();
    const { output } = await this.#nftables().apply(`list table ${table}`);
    return liveAddressesIn(output, beganMs);
  }

  /** Takes both tables away with everything in them. */
  async remove(): Promise<void> {
    this.#guarded.clear();
    await this.#perform(removal(this.table, await this.layout()));
  }

  /** Which families of nftables this kernel has. */
  async layout(): Promise<FilterLayout> {
    return (await this.#place()).layout;
  }

  async #place(): Promise<Place> {
    this.#abilities ??= await this.#findAbilities();
    // If nothing works, the first use says why.
    return { table: this.table, ...(this.#abilities ?? ABILITIES[0]) };
  }

  async #findAbilities(): Promise<Abilities | null> {
    for (const abilities of ABILITIES) {
      const { ok } = await this.#nftables().apply(probe({ table: this.table, ...abilities }));
      if (ok) return abilities;
    }
    return null;
  }

  /**
   * Makes changes in the order of the calls. Consecutive calls with the same `lines` share one transaction. Otherwise
   * a hundred blocked addresses would delay the next renewal by a hundred transactions.
   */
  #tend(texts: readonly string[], lines: Lines): Promise<void> {
    const addresses = texts.map(parseAddress);
    if (this.#queued?.lines === lines) {
      this.#queued.addresses.push(...addresses);
      return this.#queued.done;
    }
    const done = this.#changes.run(this.table, async () => {
      if (this.#queued?.done === done) this.#queued = null;
      const place = await this.#place();
      const elements = lines(place, addresses).join('\n');
      const { ok } = await this.#nftables().apply(elements);
      // Elements need their sets. These are missing at the first use, after a flush, and in the oldest layout.
      if (!ok) await this.#perform(`${installation(place)}\n${elements}`);
    });
    this.#queued = { lines, addresses, done };
    return done;
  }

  async #perform(script: string): Promise<void> {
    const { ok, error } = await this.#nftables().apply(script);
    if (!ok) throw new HoldfastError('PACKET_FILTER_FAILED', { error: error.trim().slice(0, 300) });
  }

  #nftables(): Nftables {
    this.#engine ??= nftables();
    return this.#engine;
  }
}

/** The name of a cluster's tables. It ends with eight hex digits. */
export function tableOf(clusterId: string): string {
  return `holdfast_${Buffer.from(sha256(Buffer.from(clusterId))).toString('hex', 0, 4)}`;
}

/** Family whose table holds the sets that are asked whether an address is live. */
function mainFamily(layout: FilterLayout): string {
  return layout === 'layers' ? 'inet' : 'bridge';
}

function familiesOf(layout: FilterLayout): readonly string[] {
  return layout === 'layers' ? ['inet', 'arp'] : ['bridge'];
}

/** One line for each family, however many addresses: a line costs more than what stands in it. */
function elements(
  { table, layout }: Place,
  addresses: readonly Address[],
  verb: 'add' | 'delete',
  set: AddressSet,
): readonly string[] {
  return ([4, 6] as const).flatMap((family) => {
    const texts = addresses.flatMap((address) => (address.family === family ? address.text : []));
    if (texts.length === 0) return [];
    const list = [...new Set(texts)].join(', ');
    const families = family === 4 ? familiesOf(layout) : [mainFamily(layout)];
    return families.map((name) => `${verb} element ${name} ${table} ${set}${family} { ${list} }`);
  });
}

const guarding = (place: Place, addresses: readonly Address[]) =>
  elements(place, addresses, 'add', 'guarded');

/** The first line makes the second one succeed whether or not the element was there. */
const removing = (place: Place, addresses: readonly Address[], set: AddressSet) => [
  ...elements(place, addresses, 'add', set),
  ...elements(place, addresses, 'delete', set),
];

const stamping = ({ table, layout }: Place, stamp: number) =>
  familiesOf(layout).flatMap((family) => [
    `flush set ${family} ${table} stamp`,
    `add element ${family} ${table} stamp { ${stamp} }`,
    `add element ${family} ${table} gate { ${OLD_MARK} }`,
    `delete element ${family} ${table} gate { ${OLD_MARK} }`,
  ]);

const blocking = (place: Place, addresses: readonly Address[]) => [
  ...removing(place, addresses, 'open'),
  ...stamping(place, NO_LIST),
];

const installing: Lines = (place, addresses) => [
  installation(place),
  ...guarding(place, addresses),
  ...removing(place, addresses, 'suspended'),
];

const silencing: Lines = (place, addresses) => [
  ...guarding(place, addresses),
  ...blocking(place, addresses),
];

/** The removal restarts the timeout. */
const suspending: Lines = (place, addresses) => [
  ...silencing(place, addresses),
  ...removing(place, addresses, 'suspended'),
  ...elements(place, addresses, 'add', 'suspended'),
];

const forgetting: Lines = (place, addresses) => [
  ...blocking(place, addresses),
  ...removing(place, addresses, 'suspended'),
  ...removing(place, addresses, 'guarded'),
];

/** Makes `open` hold exactly these addresses. */
const listing = (place: Place, addresses: readonly Address[], stamp: number) => [
  ...familiesOf(place.layout).flatMap((family) =>
    versionsIn(family).map((version) => `flush set ${family} ${place.table} open${version}`),
  ),
  ...stamping(place, stamp),
  ...elements(place, addresses, 'add', 'open'),
];

/**
 * Adding an element that is there leaves its old timeout; so it goes and comes in one transaction. That fails if any
 * process has blocked an address or replaced the tables since `listing`, or has loaded a list with `OLD_MARK`.
 */
function openingGate(
  { table, layout }: Place,
  stamp: number,
  timeoutMs: Millis,
): readonly string[] {
  const protocols = (timeout: string) =>
    ['ip', 'ip6', 'arp'].map((family) => family + timeout).join(', ');
  return familiesOf(layout).flatMap((family) => [
    `delete element ${family} ${table} stamp { ${stamp} }`,
    `add element ${family} ${table} stamp { ${stamp} }`,
    `create element ${family} ${table} gate { ${OLD_MARK} }`,
    `add element ${family} ${table} gate { ${protocols(' timeout 1s')} }`,
    `delete element ${family} ${table} gate { ${protocols('')}, ${OLD_MARK} }`,
    `add element ${family} ${table} gate { ${protocols(` timeout ${timeoutMs}ms`)} }`,
  ]);
}

/** Succeeds where the kernel has these abilities, and leaves nothing. */
function probe({ table, layout, canReject }: Place): string {
  const name = `${table}_probe`;
  const rejecting = `add table inet ${name}
add chain inet ${name} probe
add rule inet ${name} probe reject with tcp reset
`;
  return (canReject ? rejecting : '') + removal(name, layout);
}

function removal(table: string, layout: FilterLayout): string {
  return familiesOf(layout)
    .map((family) => `add table ${family} ${table}\ndelete table ${family} ${table}`)
    .join('\n');
}

/**
 * Idempotent: what is there stays, the rules are replaced in the same transaction.
 *
 * Hooks: `prerouting` before and `postrouting` after any address translation, so that the floating
 * address is still (already) in the packet. An ARP request that comes from a guarded address is let
 * in: it is the announcement of the address's new owner.
 */
function installation(place: Place): string {
  const { table, layout } = place;
  const ip = mainFamily(layout);
  const arp = layout === 'layers' ? 'arp' : 'bridge';
  const frame = `
${sets(ip, table)}
${chains(ip, table, 'prerouting', 'postrouting')}
${passes(`${ip} ${table} arriving`, 'daddr')}
${passes(`${ip} ${table} leaving`, 'saddr')}
${refusals(place)}
add rule ${ip} ${table} arriving ip daddr @guarded4 drop
add rule ${ip} ${table} arriving ip6 daddr @guarded6 drop
add rule ${ip} ${table} leaving ip saddr @guarded4 drop
add rule ${ip} ${table} leaving ip6 saddr @guarded6 drop`;
  const own =
    layout === 'layers' ? `\n${sets(arp, table)}\n${chains(arp, table, 'input', 'output')}` : '';
  return `${frame}${own}
add rule ${arp} ${table} arriving arp daddr ip @open4 meta protocol @gate accept
add rule ${arp} ${table} leaving arp saddr ip @open4 meta protocol @gate accept
add rule ${arp} ${table} arriving arp daddr ip @guarded4 arp saddr ip != @guarded4 drop
add rule ${arp} ${table} leaving arp saddr ip @guarded4 drop`.trim();
}

/** Each packet meets these rules, so they come first. Only a packet of a silenced address goes on to the others. */
function passes(chain: string, field: 'daddr' | 'saddr'): string {
  return [
    `ip ${field} @open4 meta protocol @gate accept`,
    `ip ${field} != @guarded4 accept`,
    `ip6 ${field} @open6 meta protocol @gate accept`,
    `ip6 ${field} != @guarded6 accept`,
  ]
    .map((rule) => `add rule ${chain} ${rule}`)
    .join('\n');
}

/**
 * The rules for suspended addresses. They leave established TCP connections alone, because those must survive a short
 * suspension, and the next owner would not accept their packets. A dropped datagram fails its `send` at once.
 * ICMP passes, because it stops no service, and the next owner needs this machine's neighbour advertisements.
 *
 * The kernel sends its reset in the name of the address, so the other chains must let that pass.
 */
function refusals({ table, layout, canReject }: Place): string {
  const where = `${mainFamily(layout)} ${table}`;
  const refuse = canReject ? 'reject with tcp reset' : 'drop';
  const rules = [4, 6].flatMap((version) => {
    const ip = version === 4 ? 'ip' : 'ip6';
    const isSuspended = `${ip} daddr @suspended${version}`;
    const isReset = `${ip} saddr @suspended${version} tcp flags rst`;
    const resets = [
      `leaving ${isReset} oiftype loopback accept`,
      `arriving ${isReset} iiftype loopback accept`,
    ];
    return [
      `sending ${isSuspended} tcp flags & (syn | ack) == syn ${refuse}`,
      `sending ${isSuspended} meta l4proto != ${TCP_AND_ICMP} drop`,
      ...(canReject ? resets : []),
    ];
  });
  return [
    `add chain ${where} sending { type filter hook output priority -300; policy accept; }`,
    `flush chain ${where} sending`,
    `add rule ${where} sending tcp flags & (syn | ack) != syn accept`,
    ...rules.map((rule) => `add rule ${where} ${rule}`),
  ].join('\n');
}

function versionsIn(family: string): readonly number[] {
  return family === 'arp' ? [4] : [4, 6];
}

function sets(family: string, table: string): string {
  const timeout = `${LONGEST_SUSPENSION_MS / 1_000}s`;
  return [
    `add table ${family} ${table}`,
    `add set ${family} ${table} gate { type ether_type; flags timeout; }`,
    `add set ${family} ${table} stamp { type mark; }`,
    ...versionsIn(family).flatMap((kind) => [
      `add set ${family} ${table} open${kind} { type ipv${kind}_addr; }`,
      `add set ${family} ${table} guarded${kind} { type ipv${kind}_addr; }`,
      `add set ${family} ${table} suspended${kind} { type ipv${kind}_addr; timeout ${timeout}; }`,
    ]),
  ].join('\n');
}

function chains(family: string, table: string, into: string, outOf: string): string {
  const late = family === 'arp' ? -300 : 300;
  return `add chain ${family} ${table} arriving { type filter hook ${into} priority -300; policy accept; }
add chain ${family} ${table} leaving { type filter hook ${outOf} priority ${late}; policy accept; }
flush chain ${family} ${table} arriving
flush chain ${family} ${table} leaving`;
}
