/** The leader's rules for a group that uses a volume. `volume/plan.ts` decides about the volume itself. */
import { lookup } from '../cluster/queries.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import {
  membershipOf,
  unfencedOwners,
  unwantedOn,
  volumeOf,
  volumesUsedBy,
} from '../cluster/volume-queries.ts';
import type { Millis, NodeId } from '../lib/ids.ts';
import { type Wait, waiting } from './decision.ts';
import { type Candidate, placementOrder } from './placement.ts';
import { ageOf, type PlannerInput } from './planner-input.ts';

/** Nodes join one at a time, and a mount takes about a second. */
const JOIN_GRACE_MS: Millis = 20_000;

/** Null: no earlier owner can write to the group's volumes. `cluster/apply/apply.ts` enforces this wait. */
export function waitForFence(state: ClusterState, group: GroupState): Wait | null {
  const [writer] = unfencedOwners(state, group);
  if (writer === undefined) return null;
  return waiting(
    'VOLUME_NOT_FENCED',
    `${writer.node} must prove its stop, or be fenced from volume ${writer.volume}`,
  );
}

/**
 * A first start waits for the best node to mount, and so does a start after a standby. Otherwise the first member would
 * get every group. It does not wait for a node that may not mount the volume.
 */
export function waitForMount(
  input: PlannerInput,
  group: GroupState,
  candidates: readonly Candidate[],
): Wait | null {
  const unmounted = candidates.filter(({ code }) => code === 'VOLUME_NOT_MOUNTED');
  if (group.releaseReason !== 'boot' || unmounted.length === 0) return null;
  const { state, now, leaderSinceMs } = input;
  const possible = [...candidates.filter(({ eligible }) => eligible), ...unmounted].map(
    ({ node }) => node,
  );
  const best =
    placementOrder(state, group)
      .map(({ member }) => member.node)
      .find((node) => possible.includes(node)) ?? '';
  const canMount = volumesUsedBy(group.definition).every((name) => {
    const volume = volumeOf(state, name);
    return (
      volume === null || !(unwantedOn(state, volume, best) ?? lookup(volume.offers, best))?.code
    );
  });
  const { changedMs, wantedSinceMs } = ageOf(input, group.definition.group);
  const untilMs = Math.max(leaderSinceMs, changedMs, wantedSinceMs ?? changedMs) + JOIN_GRACE_MS;
  if (!canMount || now >= untilMs || !unmounted.some(({ node }) => node === best)) return null;
  return waiting('VOLUME_NOT_MOUNTED', `waiting for ${best} to mount the group's volume`, untilMs);
}

/** A volume from which the owner was removed in this epoch. */
export function lostVolume(
  state: ClusterState,
  group: GroupState,
  owner: NodeId,
): string | undefined {
  return volumesUsedBy(group.definition).find(
    (name) => (membershipOf(volumeOf(state, name), owner)?.epoch ?? Infinity) > group.epoch,
  );
}

/** A volume of the group whose `nodes` no longer name the owner. */
export function barringVolume(
  state: ClusterState,
  group: GroupState,
  owner: NodeId,
): string | undefined {
  return volumesUsedBy(group.definition).find((name) => {
    const nodes = volumeOf(state, name)?.definition.nodes ?? [];
    return nodes.length > 0 && !nodes.includes(owner);
  });
}
