/**
 * Decides what follows when an operator confirms that machines are powered off (`holdfast member confirm-off`).
 *
 * The cluster waits for a silent machine in two cases: the machine holds an extended lease, or a `power-fence` cannot
 * switch it off. A confirmation ends both waits, and only for the machines that it names.
 */
import type { CommandOf } from '../cluster/command.ts';
import { powerDutyOf } from '../cluster/power-duty.ts';
import { memberOf } from '../cluster/queries.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import { nodeView, type View } from '../detector/view.ts';
import type { NodeId } from '../lib/ids.ts';
import { failure, type Result, success } from '../lib/result.ts';
import type { MoveRefused } from './move.ts';

type Vouched = Pick<CommandOf<'vouch'>, 'nodes' | 'groups'>;

/** The extended leases that end, and the groups that need no power fence any more. */
export function confirmOff(
  state: ClusterState,
  view: View,
  machines: readonly NodeId[],
): Result<Vouched, MoveRefused> {
  const allGroups = Object.values(state.groups);
  const allTargets = allGroups.flatMap(formerOwnersOf);
  for (const node of machines) {
    if (memberOf(state, node) === null && !allTargets.includes(node))
      return failure({ code: 'UNKNOWN_NODE', detail: `node ${node}` });
    const seen = nodeView(view, node);
    if (node !== view.self && seen?.state !== 'alive' && seen?.heardByOthers !== true) continue;
    const replaced = `${node} (replaced)`;
    const hint = allTargets.includes(replaced) ? `; its predecessor is named '${replaced}'` : '';
    return failure({ code: 'NODE_STILL_RUNNING', detail: `${node} sends heartbeats${hint}` });
  }
  const groups = [];
  for (const group of allGroups) {
    const { group: name } = group.definition;
    const targets = formerOwnersOf(group);
    if (!targets.some((node) => machines.includes(node))) continue;
    // The log entry clears all former owners of a group at once.
    const others = targets.filter((node) => !machines.includes(node));
    if (others.length > 0) {
      const detail = `${name} may also run on ${others.join(', ')}; name all machines together, once they are off`;
      return failure({ code: 'POWER_FENCE_FAILED', detail });
    }
    groups.push(name);
  }
  const nodes = Object.keys(state.extensions ?? {}).filter((node) => machines.includes(node));
  return success({ nodes, groups });
}

/** The machines that the group's power fence must switch off, apart from its present owner. */
function formerOwnersOf(group: GroupState): readonly NodeId[] {
  const own = group.owner === null ? null : powerDutyOf(group, group.epoch);
  return group.powerDuties.filter((duty) => duty !== own).map(({ node }) => node);
}
