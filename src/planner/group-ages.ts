/** The leader remembers here since when each group has been in its state. The planner only reads the result. */
import { groupOf, lookup, membersInOrder, modeOf } from '../cluster/queries.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import type { LocalGroup } from '../detector/heartbeat.ts';
import { localGroup, nodeView, preflightFor, type View } from '../detector/view.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../lib/ids.ts';
import { groupsInFocus } from './planner-input.ts';
import { type Stall, StallAges } from './stall-ages.ts';
import { type Troubles, troublesAfter } from './steadiness.ts';

export type GroupAge = {
  /** When the group's committed state was first seen as it is now, on this node's clock. */
  readonly changedMs: Millis;
  /** Since when no standby keeps the group down; null: one does. It may be that of the cluster or of a volume. */
  readonly wantedSinceMs: Millis | null;
  /** Since when the living owner does not report the current epoch; null: it does, or is silent. */
  readonly idleSinceMs: Millis | null;
  /** Since when the owner has been known to be gone; null: it is not. */
  readonly lostSinceMs: Millis | null;
  /** When each failure that is committed was first seen, on this node's clock; in their order. */
  readonly failuresSinceMs: readonly Millis[];
  /** The newest epoch that has served for `WELL_MS` and has ended; 0: none was seen. */
  readonly wellEpoch: Epoch;
  /** By node: the newest failed epoch after which the node was dead, ineligible or in standby. */
  readonly awayIn: Readonly<Record<NodeId, Epoch>>;
  /** Missing: the owner is not stalled in the current epoch. */
  readonly stall?: Stall | undefined;
  /** Since when the living owner has reported no lease for the current epoch. Missing: it does not report that. */
  readonly noLeaseSinceMs?: Millis | undefined;
  /** Missing: the group never fails back. */
  readonly troubles?: Troubles | undefined;
};

export type GroupAgesAt = ReadonlyMap<GroupId, GroupAge>;

type Known = GroupAge & {
  readonly state: GroupState;
  readonly failedMs: ReadonlyMap<Epoch, Millis>;
  /** Since when the current epoch serves; null: it does not. */
  readonly servingSinceMs: Millis | null;
};

const WELL_MS: Millis = 60_000;
/** For this long after a failure, the remains of the group may make a node ineligible. That is no news. */
const REMAINS_MS: Millis = 5_000;

export class GroupAges {
  private readonly known = new Map<GroupId, Known>();
  private readonly stalls: StallAges;

  /** `stalls` may know of the time before this leader's election. */
  constructor(stalls = new StallAges()) {
    this.stalls = stalls;
  }

  /** Call before every plan, with its `focus`. The result changes with the next call. */
  observe(state: ClusterState, view: View, now: Millis, focus?: readonly GroupId[]): GroupAgesAt {
    for (const name of focus ?? this.known.keys())
      if (groupOf(state, name) === null) this.known.delete(name);
    this.stalls.forgetRemoved(state);
    for (const group of groupsInFocus({ state, focus })) {
      const name = group.definition.group;
      const before = this.known.get(name);
      const idleSinceMs = runsSomewhere(group, view) ? null : (before?.idleSinceMs ?? now);
      const lastStall = this.stalls.observe(group, view, now);
      const stall = lastStall?.isReported ? lastStall : undefined;
      const noLeaseSinceMs = noLeaseSince(before, group, view, now);
      const isWanted = modeOf(state, group) !== 'standby';
      const wantedSinceMs = isWanted ? (before?.wantedSinceMs ?? now) : null;
      // `apply` makes a new group state exactly when something changed.
      const isSame =
        before?.state === group &&
        before.idleSinceMs === idleSinceMs &&
        before.wantedSinceMs === wantedSinceMs &&
        before.noLeaseSinceMs === noLeaseSinceMs &&
        before.stall === stall;
      const age = isSame
        ? before
        : {
            ...ageAfter(before, group, now),
            idleSinceMs,
            wantedSinceMs,
            stall,
            noLeaseSinceMs,
          };
      const troubles = troublesAfter(before?.troubles, group, view, now);
      this.known.set(name, withAbsences(troubles ? { ...age, troubles } : age, state, view, now));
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
  const servedMs = now - (before?.servingSinceMs ?? now);
  const sinceMs = before?.state.epoch === state.epoch ? before.servingSinceMs : null;
  const servingSinceMs = state.phase === 'serving' ? (sinceMs ?? now) : null;
  const hasEnded = servingSinceMs !== before?.servingSinceMs;
  return {
    state,
    failedMs,
    servingSinceMs,
    wellEpoch: (hasEnded && servedMs >= WELL_MS ? before?.state.epoch : before?.wellEpoch) ?? 0,
    awayIn: before?.awayIn ?? {},
    failuresSinceMs: [...failedMs.values()],
    changedMs: before?.state === state ? before.changedMs : now,
    lostSinceMs: before?.state.epoch === state.epoch ? before.lostSinceMs : null,
  };
}

/** Notes the nodes that cannot take a group whose last epoch has failed (`long-back-off.ts`). */
function withAbsences(age: Known, state: ClusterState, view: View, now: Millis): Known {
  const { state: group, failedMs, awayIn } = age;
  const { definition, epoch } = group;
  if (now - (failedMs.get(epoch) ?? now) < REMAINS_MS) return age;
  const away = membersInOrder(state).flatMap(({ member: { node }, mode }) => {
    const seen = nodeView(view, node);
    const isEligible =
      seen?.state !== 'dead' && preflightFor(seen, definition.group)?.eligible === true;
    const isThere = isEligible && mode !== 'standby' && modeOf(state, group) !== 'standby';
    return isThere || lookup(awayIn, node) === epoch ? [] : [[node, epoch] as const];
  });
  return away.length === 0 ? age : { ...age, awayIn: { ...awayIn, ...Object.fromEntries(away) } };
}

function noLeaseSince(
  before: Known | undefined,
  { definition, owner, epoch }: GroupState,
  view: View,
  now: Millis,
): Millis | undefined {
  const seen = owner === null ? null : nodeView(view, owner);
  const local = seen?.state === 'alive' ? localGroup(seen, definition.group) : null;
  if (local?.epoch !== epoch || !waitsForLease(local)) return undefined;
  return (before?.state.epoch === epoch ? before.noLeaseSinceMs : undefined) ?? now;
}

/** A group that stops needs no lease to make progress. */
export function waitsForLease({ state, lacksLease }: LocalGroup): boolean {
  return state === 'frozen' || (state === 'starting' && lacksLease === true);
}

/** Whether the owner reports the current epoch, or cannot be heard to deny it. */
function runsSomewhere(group: GroupState, view: View): boolean {
  const seen = group.owner === null ? null : nodeView(view, group.owner);
  if (seen === null || seen.state !== 'alive') return true;
  const local = localGroup(seen, group.definition.group);
  return local?.epoch === group.epoch && local.state !== 'stopped';
}
