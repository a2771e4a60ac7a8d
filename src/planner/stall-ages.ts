/**
 * Since when each owner has been stalled, and since when each other node has been eligible meanwhile (`stall.ts`).
 *
 * Followers keep these times too. An operator may well restart the daemon of a stalled owner. If that daemon is the
 * leader, as it always is with two servers, the next leader must not begin `disk-timeout` again.
 */
import { extensionOf, groupOf } from '../cluster/queries.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import { reachOf, type Stalled, stallOf } from '../detector/reach.ts';
import { localGroup, nodeView, preflightFor, type View } from '../detector/view.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../lib/ids.ts';

/** One stall of an owner, without a break. All times are on this node's clock. */
export type Stall = {
  readonly epoch: Epoch;
  readonly waitsFor: Stalled;
  readonly sinceMs: Millis;
  /** Of the owner's daemon that has reported it last. */
  readonly incarnation: number | null;
  /** False: a new daemon adopts the group, and has not said yet whether it is stalled too. */
  readonly isReported: boolean;
  /** The nodes that are eligible: since when without a break, and when their newest check began. */
  readonly eligible: ReadonlyMap<NodeId, { readonly sinceMs: Millis; readonly checkedMs: Millis }>;
};

export class StallAges {
  private readonly known = new Map<GroupId, Stall>();

  get groups(): readonly GroupId[] {
    return [...this.known.keys()];
  }

  /** Undefined: the owner is not stalled in the current epoch. */
  observe(group: GroupState, view: View, now: Millis): Stall | undefined {
    const name = group.definition.group;
    const stall = stallAfter(this.known.get(name), group, view, now);
    if (stall === undefined) this.known.delete(name);
    else this.known.set(name, stall);
    return stall;
  }

  /**
   * A follower may be cut off while the stall ends. So it forgets the stall of an owner that it does not hear, unless
   * the log says that this owner's daemon restarts.
   */
  follow(state: ClusterState, names: readonly GroupId[], view: View, now: Millis): void {
    for (const name of names) {
      const group = groupOf(state, name);
      const isHeard = group?.owner != null && nodeView(view, group.owner)?.state === 'alive';
      if (group !== null && (isHeard || extensionOf(state, group) !== null))
        this.observe(group, view, now);
      else this.known.delete(name);
    }
  }

  forgetRemoved(state: ClusterState): void {
    for (const name of this.known.keys())
      if (groupOf(state, name) === null) this.known.delete(name);
  }
}

function stallAfter(
  before: Stall | undefined,
  group: GroupState,
  view: View,
  now: Millis,
): Stall | undefined {
  const { group: name } = group.definition;
  const owner = group.owner === null ? null : nodeView(view, group.owner);
  if (owner === null) return undefined;
  const local = localGroup(owner, name);
  const reported = local?.epoch === group.epoch ? stallOf(view, name, owner.node) : undefined;
  const last = before?.epoch === group.epoch ? before : undefined;
  const isAdopting = owner.incarnation !== last?.incarnation && local?.state !== 'serving';
  const cause = reported ?? (isAdopting ? last?.waitsFor : undefined);
  if (cause === undefined) return undefined;
  const earlier = last?.waitsFor === cause ? last : undefined;
  const isReported = reported !== undefined;
  const incarnation = isReported ? owner.incarnation : (last?.incarnation ?? null);
  const sinceMs = earlier?.sinceMs ?? now;
  const eligible = Object.values(view.nodes).flatMap((seen) => {
    const told = seen.state === 'dead' ? null : preflightFor(seen, name);
    // A check from before the stall says nothing about it.
    if (told?.eligible !== true || now - told.ageMs < sinceMs) return [];
    if (cause === 'network' && reachOf(view, name, seen.node) !== 'linked') return [];
    // A check may have waited for the end of a pause, so the node is eligible only since its answer.
    const span = {
      sinceMs: earlier?.eligible.get(seen.node)?.sinceMs ?? now,
      checkedMs: now - told.ageMs,
    };
    return [[seen.node, span] as const];
  });
  return {
    epoch: group.epoch,
    waitsFor: cause,
    sinceMs,
    incarnation,
    isReported,
    eligible: new Map(eligible),
  };
}
