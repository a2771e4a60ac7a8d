/**
 * Follows the first packet of a client through the rules of a firewall, as `nft --json` lists them. Pure.
 *
 * A real trial cannot answer this on a standby, because the address and the virtual MAC must not exist there.
 * Some facts are unknown, such as the client's address. If a rule asks for one, both of its ways are followed.
 * The rules of iptables-nft, ufw and firewalld are in the same list. Those of iptables-legacy are not.
 *
 * Reference: libnftables-json(5); nft(8), "VERDICT STATEMENT".
 */
import { BlockList, isIP } from 'node:net';

/** One object of the list `nftables`, such as `{rule: …}`. */
export type FirewallItem = Readonly<Record<string, unknown>>;

/** A new TCP connection. Null: the port is not known. */
export type Arrival = {
  readonly address: string;
  readonly port: number | null;
  readonly device: string;
  /** The route back to the client leads through another device. Missing: not known. */
  readonly isAsymmetric?: true;
};

/**
 * - `closed`: no rule of `chain` can admit the connection.
 * - `only-parent`: `chain` admits it on the parent of the device, and has no rule for the device itself.
 */
export type Obstacle = { readonly kind: 'closed' | 'only-parent'; readonly chain: string };

/** `likely` and `unlikely` say what holds for an ordinary client. */
type Truth = 'yes' | 'likely' | 'unlikely' | 'no';
/** `drop`, `return`, `next` (the next rule), `translate`, or `accept` with the place of its rule. */
type End = string;
/** How a walk can end, and how it ends for an ordinary client. */
type Ends = { readonly all: ReadonlySet<End>; readonly usual: End };

const NEXT = only('next');
/** No rule names this device. */
const ANY_CLIENT = '\0';
const TRANSLATIONS = /^(dnat|redirect|tproxy)$/i;
/** `fib saddr . iif oif` is "missing", or 0, if the route back leads through another device. */
const STRICT_REVERSE_PATH = /^{"fib":{"result":"(oif|check)","flags":\["saddr",.*"iif"/;

export class FirewallRules {
  /** The chains that the kernel calls for an arriving packet. */
  readonly #hooked: FirewallItem[] = [];
  /** By `family table name`. */
  readonly #rules = new Map<string, FirewallItem[]>();
  readonly #sets = new Map<string, unknown>();

  constructor(items: readonly FirewallItem[]) {
    const ignored = new Set<string>();
    for (const item of items) {
      const [table, chain, rule] = [item['table'], item['chain'], item['rule']].map(objectOf);
      const set = objectOf(item['set'] ?? item['map']);
      if (table && `${table['flags']}`.includes('dormant'))
        ignored.add(`${table['family']} ${table['name']}`);
      const isHooked = chain?.['hook'] === 'input' || chain?.['hook'] === 'prerouting';
      if (isHooked && !ignored.has(tableOf(chain))) this.#hooked.push(chain);
      if (set?.['elem']) this.#sets.set(`${tableOf(set)} ${set['name']}`, set['elem']);
      if (rule === undefined) continue;
      const key = `${tableOf(rule)} ${rule['chain']}`;
      if (!this.#rules.get(key)?.push(rule)) this.#rules.set(key, [rule]);
    }
  }

  /** Null: the connection may pass, or the rules send it elsewhere. `parent` is the device below a virtual MAC. */
  obstacle(arrival: Arrival, parent = arrival.device): Obstacle | null {
    const families = ['inet', isIP(arrival.address) === 6 ? 'ip6' : 'ip'];
    const walks = this.#hooked
      .filter((chain) => families.includes(String(chain['family'])))
      .map((chain) => ({ chain, own: this.#enter(chain, arrival) }));
    if (walks.some(({ own }) => own.all.has('translate'))) return null;
    for (const { chain, own } of walks) {
      if (own.usual !== 'drop') continue;
      const name = `${tableOf(chain)} ${chain['name']}`;
      const endsOn = (device: string) => [...this.#enter(chain, { ...arrival, device }).all];
      const isForeign = endsOn(ANY_CLIENT).join() === [...own.all].join();
      if (isForeign && parent !== arrival.device) {
        const isFavoured = endsOn(parent).some((end) => end !== 'drop' && !own.all.has(end));
        if (isFavoured) return { kind: 'only-parent', chain: name };
      }
      if (own.all.size === 1) return { kind: 'closed', chain: name };
    }
    return null;
  }

  #enter(chain: FirewallItem, arrival: Arrival): Ends {
    const walk = new Walk(arrival, tableOf(chain), this.#rules, this.#sets);
    const policy = chain['policy'] === 'drop' ? 'drop' : 'accept by policy';
    return replaced(walk.chain(String(chain['name'])), 'return', only(policy));
  }
}

/** One packet in one table. */
class Walk {
  readonly #arrival: Arrival;
  readonly #table: string;
  readonly #rules: ReadonlyMap<string, readonly FirewallItem[]>;
  readonly #sets: ReadonlyMap<string, unknown>;
  /** Each chain is read once. The kernel allows no loop of chains. */
  readonly #walked = new Map<string, Ends>();

  constructor(
    arrival: Arrival,
    table: string,
    rules: ReadonlyMap<string, readonly FirewallItem[]>,
    sets: ReadonlyMap<string, unknown>,
  ) {
    this.#arrival = arrival;
    this.#table = table;
    this.#rules = rules;
    this.#sets = sets;
  }

  chain(name: string): Ends {
    const known = this.#walked.get(name);
    if (known !== undefined) return known;
    const all = new Set<End>();
    let usual = 'next';
    let goesOn = true;
    for (const rule of this.#rules.get(`${this.#table} ${name}`) ?? []) {
      const ends = this.#rule(rule);
      for (const end of ends.all) all.add(end);
      if (usual === 'next') usual = ends.usual;
      goesOn = all.delete('next');
      if (!goesOn) break;
    }
    if (goesOn) all.add('return');
    const ends = { all, usual: usual === 'next' ? 'return' : usual };
    this.#walked.set(name, ends);
    return ends;
  }

  #rule(rule: FirewallItem): Ends {
    const statements = [rule['expr']].flat().map((statement) => objectOf(statement) ?? {});
    const truths: Truth[] = [];
    for (const statement of statements) {
      const ends = this.#verdict(statement, `accept ${rule['handle']}`);
      if (ends !== null) {
        if (truths.every((truth) => truth === 'yes')) return ends;
        const usual = truths.includes('unlikely') ? 'next' : ends.usual;
        return { all: new Set([...ends.all, 'next']), usual };
      }
      truths.push(this.#condition(statement, statements));
      if (truths.at(-1) === 'no') break;
    }
    return NEXT;
  }

  /** Null: the statement decides nothing. */
  #verdict(statement: FirewallItem, accept: End): Ends | null {
    const [kind = '', value] = Object.entries(statement)[0] ?? [];
    const { target, type, name, key, data } = objectOf(value) ?? {};
    const verb = kind === 'xt' && type === 'target' ? String(name).toLowerCase() : kind;
    if (TRANSLATIONS.test(verb)) return only('translate');
    if (/^(accept|queue|nfqueue|synproxy)$/.test(verb)) return only(accept);
    if (verb === 'drop' || verb === 'reject') return only('drop');
    if (verb === 'return') return only('return');
    if (verb === 'goto') return this.chain(String(target));
    if (verb === 'jump') return replaced(this.chain(String(target)), 'return', NEXT);
    if (verb !== 'vmap') return null;
    const pairs = this.#elements(data);
    if (pairs === null) return { all: new Set([accept, 'next']), usual: 'next' };
    const all = new Set<End>();
    for (const [element, verdict] of pairs.map((pair) => [pair].flat())) {
      const found = this.#equals(key, element);
      if (found === false) continue;
      const ends = this.#verdict(objectOf(verdict) ?? {}, accept) ?? NEXT;
      if (found) return ends;
      for (const end of ends.all) all.add(end);
    }
    return { all: all.add('next'), usual: 'next' };
  }

  #condition(statement: FirewallItem, rule: readonly FirewallItem[]): Truth {
    if ('limit' in statement) return objectOf(statement['limit'])?.['inv'] ? 'unlikely' : 'likely';
    const { type, name } = objectOf(statement['xt']) ?? {};
    if (type === 'match') return extension(String(name), rule);
    if (['meter', 'quota', 'ct count'].some((kind) => kind in statement)) return 'unlikely';
    const { op, left, right } = objectOf(statement['match']) ?? {};
    if (op === undefined) return 'yes';
    const protocol = objectOf(objectOf(left)?.['payload'])?.['protocol'];
    const otherFamily = isIP(this.#arrival.address) === 6 ? 'ip' : 'ip6';
    if (protocol === otherFamily || /^(udp|icmp|igmp|sctp|dccp|esp|ah)/.test(`${protocol}`))
      return 'no';
    const found = op === '==' || op === 'in' || op === '!=' ? this.#equals(left, right) : null;
    if (found === null) return 'unlikely';
    return found === (op !== '!=') ? 'yes' : 'no';
  }

  /** Null: unknown. */
  #equals(left: unknown, right: unknown): boolean | null {
    if (this.#arrival.isAsymmetric && STRICT_REVERSE_PATH.test(JSON.stringify(left)))
      return right === false || `${right}` === '0';
    const fact = this.#fact(left);
    if (fact === null) return null;
    const found = this.#elements(right)?.map((element) => contains(element, fact)) ?? [null];
    if (found.includes(true)) return true;
    return found.includes(null) ? null : false;
  }

  /** Null: a named set that is empty or was not read. */
  #elements(value: unknown): readonly unknown[] | null {
    const isNamed = typeof value === 'string' && value.startsWith('@');
    const all = isNamed ? this.#sets.get(`${this.#table} ${value.slice(1)}`) : value;
    return all === undefined ? null : [objectOf(all)?.['set'] ?? all].flat();
  }

  #fact(left: unknown): string | number | null {
    const { address, port, device } = this.#arrival;
    const { meta, ct, payload, fib } = objectOf(left) ?? {};
    const { protocol, field } = objectOf(payload) ?? {};
    const key = objectOf(meta)?.['key'];
    if (key === 'iifname' || key === 'iif') return device;
    if (key === 'l4proto' || field === 'protocol' || field === 'nexthdr') return 'tcp';
    if (key === 'nfproto') return `ipv${isIP(address)}`;
    if (key === 'pkttype') return 'host';
    if (objectOf(ct)?.['key'] === 'state') return 'new';
    if (objectOf(ct)?.['key'] === 'status') return 'none';
    if (JSON.stringify(fib) === '{"result":"type","flags":["daddr"]}') return 'local';
    if (field === 'daddr' && protocol !== 'ether') return address;
    return field === 'dport' ? port : null;
  }
}

/** The list names an extension of iptables without its options. So this assumes their common use. */
function extension(name: string, rule: readonly FirewallItem[]): Truth {
  const text = JSON.stringify(rule);
  if (name === 'comment') return 'yes';
  if (/^(udp|icmp6?)$/.test(name)) return 'no';
  // With a port, a rule asks for new connections. Without one, it asks for established or invalid ones.
  if (name === 'conntrack' || name === 'state')
    return /"(dport|tcp|multiport)"/.test(text) ? 'likely' : 'no';
  // ufw lets packets for a local address return, and drops the rest.
  if (name === 'addrtype') return text.includes('"return"') ? 'likely' : 'unlikely';
  return name === 'limit' ? 'likely' : 'unlikely';
}

/** Null: the element has a form that is not known here. */
function contains(element: unknown, fact: string | number): boolean | null {
  const { elem, prefix, range } = objectOf(element) ?? {};
  if (elem !== undefined) return contains(objectOf(elem)?.['val'], fact);
  if (typeof fact === 'number') {
    if (Array.isArray(range)) return range[0] <= fact && fact <= range[1];
    return typeof element === 'number' ? element === fact : null;
  }
  if (typeof element === 'string')
    return element.endsWith('*') ? fact.startsWith(element.slice(0, -1)) : element === fact;
  if (typeof element === 'number' && fact === 'tcp') return element === 6;
  const { addr, len } = objectOf(prefix) ?? {};
  if (isIP(fact) === 0 || isIP(String(addr)) !== isIP(fact)) return null;
  const [network, family] = [new BlockList(), isIP(fact) === 6 ? 'ipv6' : 'ipv4'] as const;
  network.addSubnet(String(addr), Number(len), family);
  return network.check(fact, family);
}

function only(end: End): Ends {
  return { all: new Set([end]), usual: end };
}

function replaced({ all, usual }: Ends, end: End, by: Ends): Ends {
  const ends = [...all].flatMap((outcome) => (outcome === end ? [...by.all] : outcome));
  return { all: new Set(ends), usual: usual === end ? by.usual : usual };
}

export function tableOf(item: FirewallItem): string {
  return `${item['family']} ${item['table']}`;
}

export function objectOf(value: unknown): FirewallItem | undefined {
  return typeof value === 'object' && value !== null ? (value as FirewallItem) : undefined;
}
