/**
 * Decides which primitives form a failover group.
 *
 * A Pacemaker group and a mandatory colocation keep their members together. Then each resource joins the storage that
 * it uses, because only within one group does the loss of a disk stop its application. Where that is impossible, as
 * for a cloned file system, the unit lacks that storage, and its group gets a blank for it.
 */
import { type Cib, isSingle, type Primitive } from './cib.ts';
import type { Link } from './constraints.ts';
import { type Locations, rankedNodes } from './policy.ts';
import { isApplication, type Use, usesOfStorage } from './storage.ts';
import { isReplicatedPostgres, type Note } from './unsupported.ts';
import { nameFor } from './written.ts';

/** Primitives that move together, in the order of the file. */
export type Unit = readonly Primitive[];

export type Units = {
  readonly all: readonly Unit[];
  /** All uses of storage, inside a unit or not. */
  readonly uses: readonly Use[];
  /** One for each resource that has joined its storage without a mandatory colocation. */
  readonly notes: readonly Note[];
};

type Input = {
  readonly cib: Cib;
  readonly services: readonly Primitive[];
  readonly links: readonly Link[];
  readonly locations: Locations;
};

export function formUnits({ cib, services, links, locations }: Input): Units {
  const partition = new Partition(services);
  for (const { kind, dependents, providers } of links) {
    const [some, others] = [dependents.filter(isSingle), providers.filter(isSingle)];
    const [anchor] = others;
    if (kind !== 'together' || some.length === 0 || anchor === undefined) continue;
    for (const primitive of [...some, ...others]) partition.join(primitive, anchor);
  }
  const blocks = partition.units();
  for (const block of blocks) {
    const allowed = rankedNodes(cib, locations, block).map(({ node }) => node);
    partition.restrict(block, allowed);
  }
  for (const { kind, dependents, providers } of links) {
    if (kind === 'apart' || kind === 'unpromoted') partition.separate(dependents, providers);
  }
  const uses = usesOfStorage(blocks, links);
  const notes: Note[] = [];
  for (const { user, storage } of uses) {
    if (!isSingle(user) || !isSingle(storage) || !partition.mayJoin(user, storage)) continue;
    partition.join(user, storage);
    const advice = `It seems to use ${storage.id}, so it is in the same group without a mandatory colocation.`;
    notes.push({ id: user.id, advice });
  }
  return { all: partition.units(), uses, notes };
}

/** The name of its Pacemaker group or its database. Loose primitives take the name of the last application. */
export function nameOf(unit: Unit): string {
  const named =
    unit.find(isReplicatedPostgres) ??
    unit.find(({ id, top, within }) => id !== top && within !== 'promotable') ??
    unit.findLast(isApplication) ??
    unit.findLast(({ within }) => within === null);
  return nameFor((named ?? unit.at(-1))?.top ?? '');
}

type Part = {
  readonly members: Primitive[];
  /** Lists of the primitives that it must stay away from. */
  readonly avoided: Unit[];
  /** Empty if the configuration does not tell. */
  nodes: readonly string[];
};

/** Disjoint sets of primitives. The smaller set moves into the larger one, so all joins together take little time. */
class Partition {
  readonly #primitives: readonly Primitive[];
  readonly #parts = new Map<Primitive, Part>();

  constructor(primitives: readonly Primitive[]) {
    this.#primitives = primitives;
    for (const members of Map.groupBy(primitives, ({ top }) => top).values()) {
      const part = { members, avoided: [], nodes: [] };
      for (const member of members) this.#parts.set(member, part);
    }
  }

  units(): readonly Unit[] {
    return [...Map.groupBy(this.#primitives, (primitive) => this.#parts.get(primitive)).values()];
  }

  restrict(unit: Unit, nodes: readonly string[]): void {
    for (const part of this.#partsOf(unit)) part.nodes = nodes;
  }

  separate(some: Unit, others: Unit): void {
    for (const part of this.#partsOf(some)) part.avoided.push(others);
    for (const part of this.#partsOf(others)) part.avoided.push(some);
  }

  /** False if they are together already, or if Pacemaker would never run them on one node. */
  mayJoin(first: Primitive, second: Primitive): boolean {
    const [small, large] = this.#bySize(first, second);
    if (small === undefined || large === undefined) return false;
    const isKnown = small.nodes.length > 0 && large.nodes.length > 0;
    if (isKnown && !small.nodes.some((node) => large.nodes.includes(node))) return false;
    return !small.avoided.some((list) => this.#partsOf(list).has(large));
  }

  join(first: Primitive, second: Primitive): void {
    const [small, large] = this.#bySize(first, second);
    if (small === undefined || large === undefined) return;
    for (const member of small.members) {
      large.members.push(member);
      this.#parts.set(member, large);
    }
    for (const list of small.avoided) large.avoided.push(list);
    const common = large.nodes.filter((node) => small.nodes.includes(node));
    large.nodes = [common, large.nodes, small.nodes].find((nodes) => nodes.length > 0) ?? [];
  }

  #partsOf(primitives: Unit): ReadonlySet<Part> {
    return new Set(primitives.flatMap((primitive) => this.#parts.get(primitive) ?? []));
  }

  #bySize(first: Primitive, second: Primitive): readonly Part[] {
    return [...this.#partsOf([first, second])].toSorted(
      (a, b) => a.members.length - b.members.length,
    );
  }
}
