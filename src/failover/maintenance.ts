/**
 * Explains what maintenance holds back. The ordinary rules decide, but `placement.ts` offers only the home node.
 *
 * That node must start the group again, or a restart of the daemon would leave it down. No other node may, since
 * the operator may not have prepared it. A start also starts applications that the operator stopped by hand.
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
  const home = homeOf(state, group);
  if (home === null) return waiting('IN_MAINTENANCE', `no node starts ${name}: ${whose}`);
  const code = decision.code === 'NO_FIT_NODE' ? '' : `${decision.code}, `;
  const why = `${whose}, so only ${home} may run ${name}; ${code}${decision.why}`;
  return waiting('IN_MAINTENANCE', why, decision.untilMs);
}

function whoseMaintenance(state: ClusterState, group: GroupState): string {
  if (state.mode === 'maintenance') return 'the cluster is in maintenance';
  if (group.mode === 'maintenance') return `${group.definition.group} is in maintenance`;
  return `${group.owner ?? homeOf(state, group)} is in maintenance`;
}
