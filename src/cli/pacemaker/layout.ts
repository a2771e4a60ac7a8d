/** Decides how the groups of the file, and the resources of each group, depend on each other. */
import { isSingle, type Primitive } from './cib.ts';
import type { Constraint, Link } from './constraints.ts';
import type { Unit, Units } from './units.ts';
import type { Note } from './unsupported.ts';

export class Layout {
  /** Without the units that have no translated primitive. */
  readonly units: readonly Unit[];
  readonly needs = new Dependencies<Primitive>();
  readonly apart = new Map<Unit, Set<Unit>>();
  /** The storage that a unit uses, but that is in another unit or in none. */
  readonly lacking = new Map<Unit, Set<Primitive>>();
  /** One for each constraint that is not translated, or only in part. */
  readonly notes: Note[] = [];
  readonly #after = new Dependencies<Unit>();
  readonly #unitOf = new Map<Primitive, Unit>();
  readonly #written: ReadonlySet<Unit>;

  constructor(
    { all, uses }: Units,
    constraints: readonly Constraint[],
    isTranslated: (primitive: Primitive) => boolean,
  ) {
    this.units = all.filter((unit) => unit.some(isTranslated));
    this.#written = new Set(this.units);
    for (const unit of all) {
      unit.forEach((primitive, index) => {
        this.#unitOf.set(primitive, unit);
        // The members of a Pacemaker group start one after the other.
        const previous = unit[index - 1];
        if (previous?.top === primitive.top) this.needs.add(primitive, previous);
      });
    }
    for (const constraint of constraints) {
      const advice = this.#add(constraint);
      if (advice !== undefined) this.notes.push({ id: constraint.id, advice });
    }
    for (const { user, storage } of uses) {
      const unit = this.#unitOf.get(user);
      if (unit === this.#unitOf.get(storage)) this.needs.add(user, storage);
      else if (unit) this.lacking.getOrInsertComputed(unit, () => new Set()).add(storage);
    }
  }

  /** An order also holds across the units that are left out. */
  after(unit: Unit): readonly Unit[] {
    const earlier = new Set(this.#after.of(unit));
    for (const each of earlier) {
      if (!this.#written.has(each)) for (const next of this.#after.of(each)) earlier.add(next);
    }
    return [...earlier].filter((each) => this.#written.has(each));
  }

  /** Returns advice if a part of the constraint is left out. */
  #add(constraint: Constraint): string | undefined {
    switch (constraint.kind) {
      case 'no-equal':
        return constraint.advice;
      case 'location':
        return constraint.primitives.some((each) => this.#isWritten(each))
          ? undefined
          : NOT_IN_FILE;
      case 'relation':
        if (constraint.links.length === 0) return 'It ties no resource to another one.';
        return constraint.links.map((link) => this.#addLink(link)).find(Boolean);
    }
  }

  #addLink({ kind, dependents, providers, advice }: Link): string | undefined {
    if (advice !== undefined) return advice;
    if (kind === 'order') {
      // A Pacemaker group begins with its first member, and is complete with its last one.
      const firsts = byTop(dependents).flatMap((members) => members[0] ?? []);
      const lasts = byTop(providers).flatMap((members) => members.at(-1) ?? []);
      const conflicts = firsts.flatMap((later) =>
        lasts.filter((earlier) => !this.#order(later, earlier)),
      );
      if (conflicts.length > 0)
        return 'It would make groups or resources wait for each other. Put them into one order.';
    }
    const named = [...dependents, ...providers];
    const conflict = kind === 'apart' ? this.#separate(dependents, providers) : undefined;
    if (
      dependents.length === 0 ||
      providers.length === 0 ||
      !named.every((each) => this.#isWritten(each))
    )
      return NOT_IN_FILE;
    if (named.every(isSingle)) return conflict;
    return "A group cannot depend on any one instance of a clone. Put the clone's resource into that group.";
  }

  /** Returns false if the order would close a cycle. */
  #order(later: Primitive, earlier: Primitive): boolean {
    const [unit, other] = [this.#unitOf.get(later), this.#unitOf.get(earlier)];
    if (unit === undefined || other === undefined || later === earlier) return true;
    if (unit === other) return this.needs.add(later, earlier);
    return !isSingle(later) || !isSingle(earlier) || this.#after.add(unit, other);
  }

  #separate(dependents: Unit, providers: Unit): string | undefined {
    const unitsOf = (primitives: Unit) =>
      new Set(
        primitives
          .filter((each) => isSingle(each) && this.#isWritten(each))
          .map((each) => this.#unitOf.get(each) ?? []),
      );
    const [some, others] = [unitsOf(dependents), unitsOf(providers)];
    for (const unit of some) {
      const apart = this.apart.getOrInsertComputed(unit, () => new Set());
      for (const other of others) if (other !== unit) apart.add(other);
    }
    if (some.isDisjointFrom(others)) return undefined;
    return 'It separates resources that other constraints keep together. Decide which rule holds.';
  }

  #isWritten(primitive: Primitive): boolean {
    return this.#written.has(this.#unitOf.get(primitive) ?? []);
  }
}

const NOT_IN_FILE =
  'It names a resource that is in no group. Check that the other resources work without it.';

const byTop = (primitives: Unit): readonly Unit[] => [
  ...Map.groupBy(primitives, ({ top }) => top).values(),
];

/** A graph without cycles. */
class Dependencies<T> {
  readonly #earlier = new Map<T, Set<T>>();
  /** A cycle can only close at an item that another one waits for. That spares a long chain its searches. */
  readonly #awaited = new Set<T>();

  of(later: T): Iterable<T> {
    return this.#earlier.get(later) ?? [];
  }

  /** Returns false, and adds nothing, if the dependency would close a cycle. */
  add(later: T, earlier: T): boolean {
    if (this.#awaited.has(later)) {
      const reached = new Set([earlier]);
      for (const each of reached) for (const next of this.of(each)) reached.add(next);
      if (reached.has(later)) return false;
    }
    this.#earlier.getOrInsertComputed(later, () => new Set()).add(earlier);
    this.#awaited.add(earlier);
    return true;
  }
}
