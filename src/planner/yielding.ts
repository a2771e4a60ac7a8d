/**
 * A read replica never keeps a more important group down. If only replicas keep such a group off a node, through
 * `apart` or its capacity, that node is eligible all the same, and the replicas *yield* (`make-way.ts`).
 *
 * No other group is ever stopped for its priority, because only a replica has declared that it is a copy.
 */
import { groupsBeside } from '../cluster/policy.ts';
import { groupOf, inMaintenance } from '../cluster/queries.ts';
import { hasReadReplica } from '../cluster/read-replica.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import type { NodeId } from '../lib/ids.ts';
import { byImportance, groupsAt, objection, prerequisitesOf } from './neighbours.ts';

/** Whether `replica` stops if `group` has no other place. */
export function yieldsTo(state: ClusterState, replica: GroupState, group: GroupState): boolean {
  if (!hasReadReplica(replica.definition) || byImportance(group, replica) >= 0) return false;
  if (inMaintenance(state, replica) || replica.upTo !== undefined) return false;
  const beside = groupsBeside(group.definition.group, (name) => groupOf(state, name)?.definition);
  return !beside.includes(replica.definition) && !prerequisitesOf(state, group).includes(replica);
}

/**
 * The replicas that must leave the node, so that its neighbours no longer object to the group. Each of them is needed,
 * and the more important ones stay. Empty if there is no objection, or if it would remain.
 */
export function groupsInTheWay(
  state: ClusterState,
  group: GroupState,
  node: NodeId,
): readonly GroupState[] {
  if (objection(state, group, node) === null) return [];
  const there = [...groupsAt(state, node).values()];
  let leaving = there.filter((other) => yieldsTo(state, other, group)).sort(byImportance);
  if (leaving.length === 0 || objection(state, group, node, leaving) !== null) return [];
  for (const replica of leaving) {
    const others = leaving.filter((other) => other !== replica);
    if (objection(state, group, node, others) === null) leaving = others;
  }
  return leaving;
}
