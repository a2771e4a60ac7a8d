/** Turns Pacemaker's scores and meta-attributes into the policy of a group. Holdfast ranks nodes and adds no scores. */
import { type Cib, INFINITY, isFalse, type Primitive, scoreOf } from './cib.ts';
import type { Constraint, Location } from './constraints.ts';
import type { LegNodes } from './drbd.ts';
import { duration } from './durations.ts';
import type { Values } from './element.ts';
import type { Unit } from './units.ts';
import { Blank, unlessEmpty } from './written.ts';

const sum = (numbers: readonly number[]) => numbers.reduce((total, number) => total + number, 0);
const isOptIn = ({ properties }: Cib) => isFalse(properties['symmetric-cluster']);

/** The location constraints of each primitive. */
export type Locations = ReadonlyMap<Primitive, readonly Location[]>;

export function locationsIn(constraints: readonly Constraint[]): Locations {
  const locations = new Map<Primitive, Location[]>();
  for (const location of constraints.filter((constraint) => constraint.kind === 'location')) {
    for (const primitive of location.primitives)
      locations.getOrInsertComputed(primitive, () => []).push(location);
  }
  return locations;
}

/** The nodes that may run the unit, the best first. As in Pacemaker, a negative total excludes a node. */
export function rankedNodes(cib: Cib, locations: Locations, unit: Unit) {
  const own = new Set(unit.flatMap((primitive) => locations.get(primitive) ?? []));
  const given = [...own].flatMap(({ scores }) => scores);
  const allowed = cib.nodes.flatMap(({ name: node }) => {
    const scores = given.filter((score) => score.node === node).map(({ score }) => score);
    const isExcluded =
      scores.includes(-INFINITY) || sum(scores) < 0 || (isOptIn(cib) && scores.length === 0);
    return isExcluded ? [] : { node, score: Math.min(INFINITY, sum(scores)) };
  });
  return allowed.toSorted((a, b) => b.score - a.score);
}

/** The two nodes that keep the unit's replicated data, if the configuration leaves no choice. */
export function legNodesOf(cib: Cib, locations: Locations, unit: Unit): LegNodes {
  const namesFor = (part: Unit) => rankedNodes(cib, locations, part).map(({ node }) => node);
  const all = cib.nodes.map(({ name }) => name);
  const replicas = unit.filter(({ within }) => within === 'promotable');
  const listed: readonly string[] = replicas[0]?.parameters['node_list']?.match(/\S+/g) ?? [];
  const allowed = namesFor(unit);
  const candidates = [
    all,
    namesFor(replicas),
    allowed,
    all.filter((name) => listed.includes(name)),
  ];
  const two = candidates.find((nodes) => nodes.length === 2);
  if (two !== undefined) return all.filter((name) => two.includes(name));
  const sample = [...new Set([...allowed, ...all, 'node1', 'node2'])].slice(0, 2);
  return new Blank('the two nodes that keep the data: [NODE, NODE]', sample);
}

export function placementOf(cib: Cib, locations: Locations, unit: Unit) {
  const ranked = rankedNodes(cib, locations, unit);
  const allowed = ranked.map(({ node }) => node);
  const lowest = ranked.at(-1)?.score ?? 0;
  const stickiness = sum(unit.map(({ meta }) => scoreOf(meta['resource-stickiness'])));
  const others = cib.nodes.map(({ name }) => name).filter((name) => !allowed.includes(name));
  return {
    preferred: unlessEmpty(ranked.filter(({ score }) => score > lowest).map(({ node }) => node)),
    failback:
      (ranked[0]?.score ?? 0) - (ranked[1]?.score ?? INFINITY) > Math.max(0, stickiness)
        ? 'now'
        : undefined,
    ...(isOptIn(cib) ? { only: unlessEmpty(allowed) } : { never: unlessEmpty(others) }),
  };
}

const threshold = ({ meta }: Primitive) => scoreOf(meta['migration-threshold']);

/** Holdfast retries a resource that is not critical forever. Its threshold must not become that of the others. */
export const limitsRestarts = (primitive: Primitive): boolean =>
  !isFalse(primitive.meta['critical']) && threshold(primitive) > 0 && threshold(primitive) <= 1_000;

/** With its default strategy, Pacemaker ignores utilization. */
export const countsUtilization = ({ properties }: Cib): boolean =>
  (properties['placement-strategy'] ?? 'default') !== 'default';

/** Restarts, priority, and use of capacity. */
export function limitsOf(cib: Cib, unit: Unit) {
  const [strictest] = unit.filter(limitsRestarts).toSorted((a, b) => threshold(a) - threshold(b));
  const priority = Math.max(...unit.map(({ meta }) => scoreOf(meta['priority'])));
  return {
    restarts: strictest && {
      count: threshold(strictest) - 1,
      within: duration(strictest.meta['failure-timeout']) ?? '24h',
    },
    priority: Math.max(-1_000, Math.min(1_000, priority)) || undefined,
    uses: total(
      cib,
      unit.map(({ utilization }) => utilization),
    ),
  };
}

export function capacityOf(cib: Cib): object | undefined {
  const all = cib.nodes.map(({ name, utilization }) => [name, total(cib, [utilization])] as const);
  return all.some(([, capacity]) => capacity) ? Object.fromEntries(all) : undefined;
}

function total(cib: Cib, tables: readonly Values[]): object | undefined {
  const kinds = unlessEmpty(tables.flatMap(Object.keys));
  if (kinds === undefined || !countsUtilization(cib)) return undefined;
  return Object.fromEntries(
    kinds.map((kind) => [kind, sum(tables.map((table) => Number(table[kind]) || 0))]),
  );
}
