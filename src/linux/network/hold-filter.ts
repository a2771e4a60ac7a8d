/**
 * The nftables rules that hold new connections back. A SYN that comes from the clients' network to a *held* address
 * goes to the packet log, and not to TCP. So the client gets no refusal, and waits.
 *
 * - A hold has a timeout in the kernel, so it ends even if this process hangs.
 * - It comes after the machine's firewall. A replay enters by the loopback device, which firewalls trust. So only a
 *   SYN that the firewall has admitted may be replayed.
 * - It has a table of its own. No failure here can touch the rules that enforce the lease (`packet-filter.ts`).
 *
 * Reference: nft(8), "SETS", "LOG STATEMENT" and "NOTRACK STATEMENT".
 */
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { SharedQuery } from '../shared-query.ts';
import type { Address } from './address.ts';
import { type Nftables, nftables } from './nftables.ts';

/** The rules know the packets of Holdfast by their socket's priority. A mark could change their route. */
export const PRIORITIES = { tickle: 0x4846_0001, replay: 0x4846_0002, held: 0x4846_0003 } as const;

export type HoldFilterOptions = {
  readonly table: string;
  readonly logGroup: number;
  readonly clock: Clock;
  /** Default: the library, or the command where there is none. */
  readonly nftables?: Nftables | undefined;
};

/** The packets for `address` that arrive on one of `devices`. */
export type Entrance = {
  readonly address: Address;
  readonly devices: readonly string[];
  /** These ports stay open, and so do all translated ones. Missing: none does. */
  readonly sparedPorts?: readonly number[];
};

type Rules =
  | { readonly kind: 'unknown' | 'installed' }
  | { readonly kind: 'refused'; readonly error: HoldfastError; readonly atMs: Millis };

/** A failed transaction can block for long, so a kernel that lacks a module is seldom asked again. */
const TRY_AGAIN_MS: Millis = 600_000;
/** nft has no way to write these in a name. */
const UNQUOTABLE = /["*\\]/;

export class HoldFilter {
  readonly #options: HoldFilterOptions;
  #engine: Nftables | undefined;
  #rules: Rules = { kind: 'unknown' };
  /** The lines of the next transaction, in the order of the calls. */
  readonly #lines: string[] = [];
  readonly #transactions = new SharedQuery(() => this.#write(this.#lines.splice(0)));

  constructor(options: HoldFilterOptions) {
    this.#options = options;
    this.#engine = options.nftables;
  }

  /**
   * Makes sure that the rules are there. The first call also ends the holds of an earlier process.
   *
   * @throws HoldfastError PACKET_FILTER_FAILED, as all methods
   */
  install(): Promise<void> {
    return this.#transactions.ask();
  }

  /** `earlier`: the hold that this one replaces. */
  hold(entrance: Entrance, forMs: Millis, earlier?: Entrance): Promise<void> {
    if (earlier !== undefined) this.#remove(earlier);
    // An element that is there would keep its old timeout.
    this.#remove(entrance);
    this.#change('add', entrance, ` timeout ${Math.ceil(forMs)}ms`);
    return this.#transactions.ask();
  }

  release(entrance: Entrance): Promise<void> {
    this.#remove(entrance);
    return this.#transactions.ask();
  }

  /** The first line makes the second one succeed whether or not the element was there. */
  #remove(entrance: Entrance): void {
    this.#change('add', entrance);
    this.#change('delete', entrance);
  }

  #change(verb: 'add' | 'delete', { address, devices, sparedPorts }: Entrance, timeout = ''): void {
    const change = (name: string, element: string) => {
      const set = `inet ${this.#options.table} ${name}${address.family}`;
      this.#lines.push(`${verb} element ${set} { ${element}${timeout} }`);
    };
    for (const device of devices.filter((name) => !UNQUOTABLE.test(name))) {
      change('held', `"${device}" . ${address.text}`);
      if (sparedPorts === undefined) change('whole', `"${device}" . ${address.text}`);
    }
    for (const port of sparedPorts ?? []) change('spared', `${address.text} . ${port}`);
  }

  async #write(lines: readonly string[]): Promise<void> {
    const { clock, table } = this.#options;
    const before = this.#rules;
    if (before.kind === 'refused' && clock.now() < before.atMs + TRY_AGAIN_MS) throw before.error;
    this.#engine ??= nftables();
    // A firewall reload may have removed the table. Asking is quick, and a failed transaction is not.
    const isThere =
      before.kind === 'installed' &&
      (await this.#engine.apply(`list chain inet ${table} holding`)).ok;
    const script = isThere ? lines : [installation(this.#options), ...lines];
    if (script.length === 0) return;
    const answer = await this.#engine.apply(script.join('\n'));
    if (answer.ok) {
      this.#rules = { kind: 'installed' };
      return;
    }
    const context = { table, error: answer.error.trim().slice(0, 300) };
    const error = new HoldfastError('PACKET_FILTER_FAILED', context);
    this.#rules = isThere ? { kind: 'unknown' } : { kind: 'refused', error, atMs: clock.now() };
    throw error;
  }
}

/**
 * Each packet of the machine meets these chains, so a packet of an open connection leaves each at its first rule.
 *
 * - `holding` comes after the filter chains of the usual firewalls. A program on this machine is never held.
 * - `marking` and `diverted` stand before and after address translation. They drop a SYN that would go to a container.
 *   No firewall has seen it, so it is not kept. A match on its original address would switch connection tracking on.
 * - `tickling` keeps tickles out of connection tracking. The entry of an unanswered one would have the wrong direction,
 *   and would make the firewall drop a new connection from that port for minutes.
 * - `replaying` comes after address translation. A replayed SYN must not go on to a container without passing the
 *   firewall's rules for forwarding, and it must not look like that of a local program. Its client repeats it instead.
 */
function installation({ table, logGroup }: HoldFilterOptions): string {
  const where = `inet ${table}`;
  const chain = (name: string, hook: string, rules: readonly string[]) => [
    `add chain ${where} ${name} { type filter hook ${hook}; policy accept; }`,
    `flush chain ${where} ${name}`,
    ...rules.map((rule) => `add rule ${where} ${name} ${rule}`),
  ];
  const set = (name: string, type: string) => [
    `add set ${where} ${name} { type ${type}; flags timeout; }`,
    `flush set ${where} ${name}`,
  ];
  const classOf = (priority: number) =>
    `${(priority >>> 16).toString(16)}:${(priority & 0xffff).toString(16)}`;
  const has = (priority: number) => `meta priority ${classOf(priority)}`;
  const passUnless = (priority: number) => `meta priority != ${classOf(priority)} accept`;
  const passEstablished = 'tcp flags & syn == 0 accept';
  const isSyn = 'tcp flags & (fin | syn | rst | ack) == syn iiftype != loopback';
  const forSyns = (name: string, rest: string) => [
    `${isSyn} iifname . ip daddr @${name}4 ${rest}`,
    `${isSyn} iifname . ip6 daddr @${name}6 ${rest}`,
  ];
  return [
    `add table ${where}`,
    ...[4, 6].flatMap((family) => [
      ...set(`held${family}`, `ifname . ipv${family}_addr`),
      ...set(`whole${family}`, `ifname . ipv${family}_addr`),
      ...set(`spared${family}`, `ipv${family}_addr . inet_service`),
    ]),
    ...chain('marking', 'prerouting priority -150', [
      passEstablished,
      ...forSyns('whole', `meta priority set ${classOf(PRIORITIES.held)}`),
    ]),
    ...chain('diverted', 'prerouting priority 200', [
      passUnless(PRIORITIES.held),
      'iifname . ip daddr != @held4 drop',
      'iifname . ip6 daddr != @held6 drop',
    ]),
    ...chain('holding', 'input priority 200', [
      passEstablished,
      `${isSyn} ip daddr . tcp dport @spared4 accept`,
      `${isSyn} ip6 daddr . tcp dport @spared6 accept`,
      ...forSyns('held', `log group ${logGroup} drop`),
    ]),
    ...chain('tickling', 'output priority -300', [`${has(PRIORITIES.tickle)} notrack`]),
    ...chain('replaying', 'postrouting priority 300', [
      passUnless(PRIORITIES.replay),
      'oiftype != loopback drop',
      'fib saddr type local drop',
    ]),
  ].join('\n');
}
