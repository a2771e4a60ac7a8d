/**
 * The sets of nftables on a virtual clock, for the tests of the packet filter.
 *
 * As in the kernel, a script is one transaction, a missing table, set or element fails it, and adding an element again
 * leaves its old timeout. Chains and rules are accepted and not evaluated: `test/resources/stories` sends real packets.
 */
import type { Clock } from '../../../src/lib/clock.ts';
import type { Nftables, NftablesAnswer } from '../../../src/linux/network/nftables.ts';

/** The end of each element, by the name of its set. */
type Table = Map<string, Map<string, number>>;
/** By `FAMILY NAME`. */
export type Ruleset = Map<string, Table>;

const COMMAND = /^(\w+ \w+) (\w+) (\w+)(?: (\w+))?(?: \{ (.*) \})?/;

export class Kernel implements Nftables {
  readonly name = 'library';
  readonly clock = { now: () => this.nowMs } as Clock;
  nowMs = 0;
  ruleset: Ruleset = new Map();
  families = ['inet', 'arp', 'bridge'];
  /** Each script that changed the rule set. */
  readonly transactions: string[] = [];

  async apply(script: string): Promise<NftablesAnswer> {
    const draft = structuredClone(this.ruleset);
    try {
      const lines = script.split('\n').filter((line) => line !== '');
      const output = lines.map((line) => this.#perform(line, draft)).join('');
      this.ruleset = draft;
      if (!script.startsWith('list')) this.transactions.push(script);
      return { ok: true, output, error: '' };
    } catch (error) {
      return { ok: false, output: '', error: `${error}\n` };
    }
  }

  /** Whether the rules of this family would let the packets of an address pass. */
  passes(address: string, family: string): boolean {
    const table = [...this.ruleset].find(([name]) => name.startsWith(`${family} `))?.[1];
    const has = (set: string, key: string) => (table?.get(set)?.get(key) ?? -Infinity) > this.nowMs;
    const [version, ip] = address.includes(':') ? [6, 'ip6'] : [4, 'ip'];
    const isLive = has(`open${version}`, address) && has('gate', family === 'arp' ? 'arp' : ip);
    return isLive || !has(`guarded${version}`, address);
  }

  /** As `nft -f` without a flush: adds the elements of a saved rule set to the present ones. */
  loadOnTop(saved: Ruleset): void {
    for (const [name, table] of saved)
      for (const [set, elements] of table)
        for (const [key, endMs] of elements) {
          const present = this.ruleset.get(name)?.get(set);
          if (present?.has(key) === false) present.set(key, endMs);
        }
  }

  #perform(line: string, ruleset: Ruleset): string {
    const [, verb, family = '', name, setName = '', body = ''] = COMMAND.exec(line) ?? [];
    if (!this.families.includes(family)) throw new Error(`not supported: ${line}`);
    const tableName = `${family} ${name}`;
    if (verb === 'add table' && !ruleset.has(tableName)) ruleset.set(tableName, new Map());
    const table = existing(ruleset, tableName);
    switch (verb) {
      case 'add table':
      case 'add chain':
      case 'flush chain':
      case 'add rule':
        return '';
      case 'delete table':
        ruleset.delete(tableName);
        return '';
      case 'add set':
        if (!table.has(setName)) table.set(setName, new Map());
        return '';
      case 'flush set':
        existing(table, setName).clear();
        return '';
      case 'list set':
        return this.#listing(table, setName);
      case 'list table':
        return [...table.keys()].map((set) => this.#listing(table, set)).join('');
      default:
        for (const element of body.split(', ')) {
          if (element.includes(':') !== setName.endsWith('6'))
            throw new Error(`wrong type: ${line}`);
          this.#change(verb, existing(table, setName), element);
        }
        return '';
    }
  }

  #change(verb: string | undefined, set: Map<string, number>, element: string): void {
    const [, key, count, unit] = /^([\w.:]+)(?: timeout ([1-9]\d*)(m?s))?$/.exec(element) ?? [];
    if (key === undefined) throw new Error(`syntax error: ${element}`);
    const isPresent = (set.get(key) ?? -Infinity) > this.nowMs;
    const timeoutMs = Number(count ?? Infinity) * (unit === 's' ? 1_000 : 1);
    if (verb === 'delete element' && isPresent) set.delete(key);
    else if (verb === 'add element' || (verb === 'create element' && !isPresent)) {
      if (!isPresent) set.set(key, this.nowMs + timeoutMs);
    } else throw new Error(`cannot ${verb} ${key}`);
  }

  #listing(table: Table, set: string): string {
    const elements = [...existing(table, set)]
      .filter(([, endMs]) => endMs > this.nowMs)
      .map(([key, endMs]) => (endMs < Infinity ? `${key} expires ${endMs - this.nowMs}ms` : key));
    const list = elements.length === 0 ? '' : `elements = { ${elements.join(', ')} }`;
    return `set ${set} {\n${list}\n}\n`;
  }
}

function existing<Value>(map: ReadonlyMap<string, Value>, name: string): Value {
  const value = map.get(name);
  if (value === undefined) throw new Error(`No such file or directory: ${name}`);
  return value;
}
