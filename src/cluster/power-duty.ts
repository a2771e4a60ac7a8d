/**
 * Which machines a `power-fence` must switch off. The duty belongs to an epoch, not to the last assignment.
 *
 * An owner commits `power-fenced` when its fence has succeeded. Only then does it start the resources that need the
 * fence. That entry ends the earlier duties, and begins the one for its own epoch. So an owner that fails or dies
 * before it is no target, and the next owner inherits its duties.
 *
 * A duty also ends with `stopped`, and when an operator vouches that the machine is off (`holdfast member confirm-off
 * NODE`). It does not end with a lease: the fence exists for machines that ignore their lease.
 */
import type { Epoch, NodeId } from '../lib/ids.ts';
import type { GroupDefinition, ResourceDefinition } from './definition.ts';
import { allowsNode, policyOf } from './policy.ts';
import type { ClusterState, GroupState, PowerDuty } from './state.ts';

export function isPowerFence({ type }: Pick<ResourceDefinition, 'type'>): boolean {
  return type === 'power-fence';
}

export function hasPowerFence({ resources }: GroupDefinition): boolean {
  return resources.some(isPowerFence);
}

/** The duty that begins with `power-fenced` of this epoch, or null. */
export function powerDutyOf({ powerDuties }: GroupState, epoch: Epoch): PowerDuty | null {
  return powerDuties.find((duty) => duty.epoch === epoch) ?? null;
}

/** The machines that `owner` must switch off. It stops what is left on its own machine. */
export function powerTargets({ powerDuties }: GroupState, owner: NodeId): readonly NodeId[] {
  return powerDuties.flatMap(({ node }) => (node === owner ? [] : node));
}

/** Another owner of some group would switch this machine off. */
export function isPowerTarget({ groups }: ClusterState, node: NodeId): boolean {
  return Object.values(groups).some(({ powerDuties }) =>
    powerDuties.some((duty) => duty.node === node),
  );
}

/** After a recovery, each lost member may run an epoch that this state lacks. `epoch` stands for those epochs. */
export function withLostMembers(
  group: GroupState,
  lost: readonly NodeId[],
  epoch: Epoch,
): GroupState {
  const { definition, powerDuties } = group;
  if (!hasPowerFence(definition)) return group;
  const added = lost
    .filter((node) => allowsNode(policyOf(definition), node))
    .filter((node) => !powerDuties.some((duty) => duty.node === node))
    .map((node) => ({ epoch, node, bootId: '' }));
  return { ...group, powerDuties: [...powerDuties, ...added] };
}

/** An operator vouches that the former owners are off. The present owner keeps its duty, since it may be alive. */
export function withoutFormerOwners(group: GroupState): GroupState {
  const own = group.owner === null ? null : powerDutyOf(group, group.epoch);
  return { ...group, powerDuties: own === null ? [] : [own] };
}
