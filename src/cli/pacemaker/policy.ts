/** Turns Pacemaker's scores and meta-attributes into the policy of a group. Holdfast ranks nodes and adds no scores. */
import { type Cib, INFINITY, isFalse, type Primitive, scoreOf } from './cib.ts';
import type { Constraint } from './constraints.ts';
import type { Values } from './element.ts';
import type { Unit } from './layout.ts';
import { duration } from './resources.ts';
import { unlessEmpty } from './written.ts';

const sum = (numbers: readonly number[]) => numbers.reduce((total, number) => total + number, 0);
const isOptIn = ({ properties }: Cib) => isFalse(properties['symmetric-cluster']);

/** The nodes that may run the unit, the best first. As in Pacemaker, a negative total excludes a node. */
export function rankedNodes(cib: Cib, constraints: readonly Constraint[], unit: Unit) {
  const given = constraints.flatMap((constraint) =>
    constraint.kind === 'location' && constraint.primitives.some((each) => unit.includes(each))
      ? constraint.scores
      : [],
  );
  const allowed = cib.nodes.flatMap(({ name: node }) => {
    const scores = given.filter((score) => score.node === node).map(({ score }) => score);
    const isExcluded =
      scores.includes(-INFINITY) || sum(scores) < 0 || (isOptIn(cib) && scores.length === 0);
    return isExcluded ? [] : { node, score: Math.min(INFINITY, sum(scores)) };
  });
  return allowed.toSorted((a, b) => b.score - a.score);
}

export function placementOf(cib: Cib, constraints: readonly Constraint[], unit: Unit) {
  const ranked = rankedNodes(cib, constraints, unit);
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

/** Restarts, priority, and use of capacity. */
export function limitsOf(cib: Cib, unit: Unit) {
  const threshold = ({ meta }: Primitive) => scoreOf(meta['migration-threshold']);
  // Holdfast retries such a resource forever. Its threshold must not become that of the others.
  const [strictest] = unit
    .filter((primitive) => !isFalse(primitive.meta['critical']))
    .filter((primitive) => threshold(primitive) > 0 && threshold(primitive) <= 1_000)
    .toSorted((a, b) => threshold(a) - threshold(b));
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

/** With its default strategy, Pacemaker ignores utilization. */
function total({ properties }: Cib, tables: readonly Values[]): object | undefined {
  const kinds = unlessEmpty(tables.flatMap(Object.keys));
  if (kinds === undefined || (properties['placement-strategy'] ?? 'default') === 'default')
    return undefined;
  return Object.fromEntries(
    kinds.map((kind) => [kind, sum(tables.map((table) => Number(table[kind]) || 0))]),
  );
}
