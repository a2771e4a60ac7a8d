/** Says what the reboot of a node waits for. The node acts on the answer, and `holdfast reboot` prints it. */

import { groupsToMove, rebootingNode } from '../../cluster/apply/reboot.ts';
import { memberOf, modeOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { allVolumes, groupsOn, membershipOf, unwantedOn } from '../../cluster/volume-queries.ts';
import type { NodeId } from '../../lib/ids.ts';
import { awaitedCopyText, isCatchingUp, unequalLegs } from '../explain/mirror-text.ts';
import type { ClusterStatus } from './operator.ts';

/** Null: the node may take its next step. */
export function rebootWaitsFor(
  state: ClusterState,
  status: ClusterStatus,
  node: NodeId,
): string | null {
  if (memberOf(state, node)?.mode === 'maintenance') return 'the end of its maintenance';
  const turn = rebootingNode(state);
  if (turn !== null && turn !== node) return `the reboot of ${turn}`;
  const voters = status.members.filter(({ raft }) => raft !== 'learner' && raft !== 'none');
  const staying = voters.filter((member) => member.node !== node && member.state === 'alive');
  const { witness } = status;
  const witnesses = witness?.votes ? 1 : 0;
  // While this node relies on the witness, the other server may lack entries and could not lead.
  const helping = witness?.problem || witness?.countedBy === node ? 0 : witnesses;
  if (!status.quorate || (staying.length + helping) * 2 <= voters.length + witnesses)
    return 'a majority of the voters without this node';
  const copy = awaitedCopy(status, node);
  if (copy !== null) return copy;
  if (turn === null) return awaitedMount(state, node);
  const owned = groupsToMove(state, node);
  if (owned.length > 0) return `${owned.join(', ')} to move away`;
  const mounted = allVolumes(state).find(
    (volume) =>
      membershipOf(volume, node) !== null &&
      groupsOn(state, volume.definition.volume).every(({ owner }) => owner !== node),
  );
  if (mounted !== undefined) return `volume ${mounted.definition.volume} to be unmounted`;
  const starting = Object.values(state.groups).find(
    (group) =>
      group.previousOwner === node &&
      group.owner !== node &&
      group.phase !== 'serving' &&
      modeOf(state, group) === 'online',
  );
  return starting === undefined ? null : `${starting.definition.group} to be served again`;
}

/**
 * A reboot must not take down the only current leg, nor interrupt a copy. A leg that gets no copy is of no use anyway,
 * and the reboot may be its cure.
 */
function awaitedCopy({ groups }: ClusterStatus, node: NodeId): string | null {
  for (const { group, mirrors = [] } of groups) {
    for (const mirror of mirrors) {
      const legs = unequalLegs(mirror);
      if (legs?.source.node === node || (legs?.target.node === node && isCatchingUp(mirror)))
        return awaitedCopyText(group, mirror);
    }
  }
  return null;
}

/** The node that rebooted before this one may not have mounted again yet, or its new kernel cannot. */
function awaitedMount(state: ClusterState, node: NodeId): string | null {
  const needed = allVolumes(state).find((volume) => {
    const wanted = Object.keys(state.members).filter(
      (member) => !unwantedOn(state, volume, member),
    );
    const mounted = wanted.filter((member) => membershipOf(volume, member)?.status === 'mounted');
    return wanted.length > 1 && mounted.length === 1 && mounted[0] === node;
  });
  return needed === undefined ? null : `another node to mount volume ${needed.definition.volume}`;
}
