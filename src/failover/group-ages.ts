/** The leader remembers here since when each group has been in its state. The planner only reads the result. */
import { groupOf } from '../cluster/queries.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import { localGroup, nodeView, type View } from '../failure-detection/view.ts';
import type { Epoch, GroupId, Millis } from '../lib/ids.ts';
import { groupsInFocus } from './planner-input.ts';

export type GroupAge = {
  /** When the group's committed state was first seen as it is now, on this node's clock. */
  readonly changedMs: Millis;
  /** Since when the living owner does not report the current epoch; null: it does, or is silent. */
  readonly idleSinceMs: Millis | null;
  /** Since when the owner has been known to be gone; null: it is not. */
  readonly lostSinceMs: Millis | null;
  /** When each failure that is committed was first seen, on this node's clock; in their order. */
  readonly failuresSinceMs: readonly Millis[];
};

export type GroupAgesAt = ReadonlyMap<GroupId, GroupAge>;

type Known = GroupAge & {
  readonly state: GroupState;
  readonly failedMs: ReadonlyMap<Epoch, Millis>;
};

export class GroupAges {
  private readonly known = new Map<GroupId, Known>();

  /** Call before every plan, with its `focus`. The result changes with the next call. */
  observe(state: ClusterState, view: View, now: Millis, focus?: readonly GroupId[]): GroupAgesAt {
    for (const name of focus ?? this.known.keys())
      if (groupOf(state, name) === null) this.known.delete(name);
    for (const group of groupsInFocus({ state, focus })) {
      const name = group.definition.group;
      const before = this.known.get(name);
      const idleSinceMs = runsSomewhere(group, view) ? null : (before?.idleSinceMs ?? now);
      // `apply` makes a new group state exactly when something changed.
      if (before?.state === group && before.idleSinceMs === idleSinceMs) continue;
      this.known.set(name, { ...ageAfter(before, group, now), idleSinceMs });
    }
    return this.known;
  }

  /** Call after every plan, with the groups whose owner it takes for gone. */
  lost(groups: readonly GroupId[], now: Millis, focus?: readonly GroupId[]): void {
    const lost = new Set(groups);
    for (const name of focus ?? this.known.keys()) {
      const age = this.known.get(name);
      if (age === undefined) continue;
      const lostSinceMs = lost.has(name) ? (age.lostSinceMs ?? now) : null;
      if (lostSinceMs !== age.lostSinceMs) this.known.set(name, { ...age, lostSinceMs });
    }
  }
}

function ageAfter(before: Known | undefined, state: GroupState, now: Millis) {
  const failedMs = new Map(
    state.failures.map(({ epoch }) => [epoch, before?.failedMs.get(epoch) ?? now]),
  );
  return {
    state,
    failedMs,
    failuresSinceMs: [...failedMs.values()],
    changedMs: before?.state === state ? before.changedMs : now,
    lostSinceMs: before?.state.epoch === state.epoch ? before.lostSinceMs : null,
  };
}

/** Whether the owner reports the current epoch, or cannot be heard to deny it. */
function runsSomewhere(group: GroupState, view: View): boolean {
  const seen = group.owner === null ? null : nodeView(view, group.owner);
  if (seen === null || seen.state !== 'alive') return true;
  const local = localGroup(seen, group.definition.group);
  return local?.epoch === group.epoch && local.state !== 'stopped';
}
