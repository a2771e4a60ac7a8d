/**
 * Compares what the nodes report about a group's client networks (`client-network.ts`).
 *
 * A node is *cut off* if it reaches no peer there, while another node does. That other node then reaches a third one,
 * so this takes three servers. If no node reaches a peer, the nodes cannot tell who is at fault. They only warn, and
 * only if the nodes have reached each other before. So a switch that always isolates its ports causes no warning.
 */
import type { GroupId, NodeId } from '../lib/ids.ts';
import { REACHES, type Reach } from './client-network.ts';
import type { StallCause } from './heartbeat.ts';
import { localGroup, nodeView, preflightFor, type View } from './view.ts';

/** What an owner waits for. It reports all causes but `network`, which follows from the reports of all nodes. */
export type Stalled = StallCause | 'network';

/** Null: the node is not alive, or reports nothing. */
export function reachOf(view: View, group: GroupId, node: NodeId): Reach | null {
  const seen = nodeView(view, node);
  if (seen?.state !== 'alive') return null;
  const position = (localGroup(seen, group) ?? preflightFor(seen, group))?.reach;
  return position === undefined ? null : (REACHES[position] ?? null);
}

export function isCutOff(view: View, group: GroupId, node: NodeId): boolean {
  return isAlone(reachOf(view, group, node)) && isAnyLinked(view, group);
}

export const isAlone = (reach: Reach | null): boolean =>
  reach === 'lost' || reach === 'never-linked';

export const isAnyLinked = (view: View, group: GroupId): boolean => isAny(view, group, ['linked']);

/**
 * Whether clients may be unable to reach the node. When an owner fails, the healthy standby may lose its only partner.
 * It must still rank above a standby that was never linked.
 */
export function isInDoubt(view: View, group: GroupId, node: NodeId): boolean {
  const reach = reachOf(view, group, node);
  if (reach === 'never-linked') return isAny(view, group, ['linked', 'was-linked']);
  return reach === 'lost' || reach === 'only-clients';
}

/** A flood hides the peers from these nodes, so a missing VLAN would go unnoticed. It counts against no node. */
export function floodedNodes(view: View, group: GroupId): readonly NodeId[] {
  return Object.keys(view.nodes)
    .filter((node) => reachOf(view, group, node) === 'flooded')
    .sort();
}

/** Other nodes are linked, and this one is not, or not yet. A new daemon is eligible before it has sent a hello. */
export function lagsBehind(view: View, group: GroupId, node: NodeId): boolean {
  const wasHeard = nodeView(view, node)?.level !== undefined;
  return wasHeard && reachOf(view, group, node) !== 'linked' && isAnyLinked(view, group);
}

/** Undefined: the owner waits for nothing. */
export function stallOf(view: View, group: GroupId, owner: NodeId): Stalled | undefined {
  const reported = localGroup(nodeView(view, owner), group)?.stalled;
  return reported ?? (isCutOff(view, group, owner) ? 'network' : undefined);
}

function isAny(view: View, group: GroupId, reaches: readonly (Reach | null)[]): boolean {
  return Object.keys(view.nodes).some((node) => reaches.includes(reachOf(view, group, node)));
}
