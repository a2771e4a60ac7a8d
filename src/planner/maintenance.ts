/**
 * Explains what maintenance holds back: a running group does not move, and a group that was in standby does not start.
 *
 * A group that goes down with its node or its lease follows the ordinary rules, so maintenance makes no outage longer.
 * That start also starts applications that the operator stopped by hand.
 */
import { homeOf } from '../cluster/queries.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import { type Decision, waiting } from './decision.ts';

/** The decision, or in words what the maintenance holds back. */
export function maintained(state: ClusterState, group: GroupState, decision: Decision): Decision {
  if (decision.kind === 'propose') return decision;
  const whose = whoseMaintenance(state, group);
  if (decision.kind === 'nothing') {
    return waiting('IN_MAINTENANCE', `the group stays where it is: ${whose}`);
  }
  const { group: name } = group.definition;
  if (homeOf(state, group) !== null) return decision;
  return waiting('IN_MAINTENANCE', `no node starts ${name}: ${whose}`);
}

function whoseMaintenance(state: ClusterState, group: GroupState): string {
  if (state.mode === 'maintenance') return 'the cluster is in maintenance';
  if (group.mode === 'maintenance') return `${group.definition.group} is in maintenance`;
  return `${group.owner ?? homeOf(state, group)} is in maintenance`;
}
