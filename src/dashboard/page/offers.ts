/** Which orders the cluster would accept now. The page disables the buttons of all others. */
import type { ClusterStatus, GroupStatus } from '../../operator/api/operator.ts';

/** Why the cluster would refuse every order; null: it takes orders. */
export function refusalOfOrders({ node, quorate }: ClusterStatus): string | null {
  return quorate ? null : `${node} cannot reach a majority.`;
}

/** The nodes that the planner accepts for the group, best first. */
export function targetsOf({ candidates }: GroupStatus): readonly string[] {
  return candidates.flatMap(({ node, code, displaces }) =>
    code === null && !displaces ? node : [],
  );
}

/** Why the cluster would refuse to move a group that is online, as in `planner/move.ts`; null: it would move it. */
export function refusalOfMove(status: ClusterStatus, group: GroupStatus): string | null {
  const owner = status.members.find(({ node }) => node === group.owner);
  if (!status.quorate) return refusalOfOrders(status);
  if (status.mode !== 'online') return `The cluster is in ${status.mode}.`;
  if (owner === undefined) return 'It runs on no node.';
  if (owner.mode === 'maintenance') return `${owner.node} is in maintenance.`;
  if (group.phase === 'releasing') return 'It is stopping.';
  return targetsOf(group).length === 0 ? 'No other node can take it.' : null;
}
