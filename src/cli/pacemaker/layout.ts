/**
 * Decides which primitives form a failover group, and how groups and resources depend on each other.
 *
 * A mandatory colocation joins two resources into one group. An application must share a group with its disk, or
 * the loss of the disk would not stop it.
 */
import type { Primitive } from './cib.ts';
import type { Constraint, Pair } from './constraints.ts';
import type { Note } from './unsupported.ts';

/** Primitives that move together, in the order of the file. */
export type Unit = readonly Primitive[];

export class Layout {
  readonly units: readonly Unit[];
  readonly needs = new Map<Primitive, Set<Primitive>>();
  readonly after = new Map<Unit, Set<Unit>>();
  readonly apart = new Map<Unit, Set<Unit>>();
  /** One for each constraint that is not translated, or only in part. */
  readonly notes: Note[] = [];
  readonly #unitOf: ReadonlyMap<Primitive, Unit>;

  /** A unit without a translated primitive is left out. */
  constructor(
    primitives: readonly Primitive[],
    constraints: readonly Constraint[],
    isTranslated: (primitive: Primitive) => boolean,
  ) {
    this.units = unitsOf(primitives, constraints).filter((unit) => unit.some(isTranslated));
    this.#unitOf = new Map(
      this.units.flatMap((unit) => unit.map((primitive) => [primitive, unit] as const)),
    );
    // The members of a Pacemaker group start one after the other.
    primitives.forEach((primitive, index) => {
      const previous = primitives[index - 1];
      if (previous?.top === primitive.top) depend(this.needs, primitive, previous);
    });
    for (const constraint of constraints) {
      const advice = this.#add(constraint);
      if (advice !== undefined) this.notes.push({ id: constraint.id, advice });
    }
  }

  /** Returns advice if a part of the constraint is left out. */
  #add(constraint: Constraint): string | undefined {
    if (constraint.kind === 'no-equal') return constraint.advice;
    if (constraint.kind === 'location') {
      return constraint.primitives.some((primitive) => this.#unitOf.has(primitive))
        ? undefined
        : NOT_IN_FILE;
    }
    if (constraint.pairs.length === 0) return NOT_IN_FILE;
    return constraint.pairs.map((pair) => this.#addPair(constraint.kind, pair)).find(Boolean);
  }

  #addPair(kind: 'together' | 'apart' | 'order', [first, second]: Pair): string | undefined {
    const [left, other] = [this.#unitOf.get(first), this.#unitOf.get(second)];
    if (left === undefined || other === undefined) return NOT_IN_FILE;
    if (first.within !== null || second.within !== null) {
      return "A group cannot depend on any one instance of a clone. Put the clone's resource into that group.";
    }
    if (kind === 'together') return undefined;
    if (kind === 'order') {
      const isAdded =
        left === other ? depend(this.needs, second, first) : depend(this.after, other, left);
      return isAdded
        ? undefined
        : 'It would make groups or resources wait for each other. Put them into one order.';
    }
    if (left === other)
      return 'It separates resources that other constraints keep together. Decide which rule holds.';
    this.apart.getOrInsertComputed(left, () => new Set()).add(other);
    return undefined;
  }
}

const NOT_IN_FILE =
  'It names a resource that is in no group. Check that the other resources work without it.';

function unitsOf(
  primitives: readonly Primitive[],
  constraints: readonly Constraint[],
): readonly Unit[] {
  const labels = new Map(primitives.map((primitive) => [primitive, primitive.top]));
  for (const pair of constraints.flatMap((constraint) =>
    constraint.kind === 'together' ? constraint.pairs : [],
  )) {
    const [kept, joined] = pair.map((primitive) =>
      primitive.within === null ? labels.get(primitive) : undefined,
    );
    if (kept === undefined || joined === undefined) continue;
    for (const [primitive, label] of labels) if (label === joined) labels.set(primitive, kept);
  }
  return [...Map.groupBy(primitives, (primitive) => labels.get(primitive)).values()];
}

/** Adds the dependency, unless it follows from others. Returns false if it would close a cycle. */
function depend<T>(graph: Map<T, Set<T>>, later: T, earlier: T): boolean {
  const reached = (start: T): ReadonlySet<T> => {
    const all = new Set([start]);
    for (const reached of all) for (const next of graph.get(reached) ?? []) all.add(next);
    return all;
  };
  if (reached(earlier).has(later)) return false;
  if (!reached(later).has(earlier)) graph.getOrInsertComputed(later, () => new Set()).add(earlier);
  return true;
}
