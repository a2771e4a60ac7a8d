/**
 * The steps of `holdfast reboot`: queued -> draining -> rebooting -> done. The log admits one node at a time to
 * `draining`. A node that does not come back keeps its turn, so a bad kernel takes down only one node.
 */
import type { GroupId, NodeId } from '../../lib/ids.ts';
import type { CommandOf } from '../command.ts';
import type { GroupDefinition } from '../definition.ts';
import { hasLegs, legDevices } from '../mirror.ts';
import { allowsNode, policyOf } from '../policy.ts';
import { memberOf, membersInOrder } from '../queries.ts';
import type { ClusterState, MemberState } from '../state.ts';
import { volumeOf, volumesUsedBy } from '../volume-queries.ts';
import { accept, clipped, type MemberRule, refuse, withMember } from './result.ts';

export const reboot: MemberRule<'reboot'> = (state, known, { node, step, bootId, detail }) => {
  const { reboot: before, ...member } = known;
  const become = (after: MemberState) =>
    accept(withMember(state, after), {
      event: 'reboot',
      node,
      detail: detail === '' ? step : `${step}, ${detail}`,
    });
  const outOfTurn = refuse(
    'WRONG_PHASE',
    `the reboot of ${node} is ${before?.step ?? 'not asked for'}`,
  );
  switch (step) {
    case 'queued':
      if (member.mode === 'maintenance') return refuse('IN_MAINTENANCE', `node ${node}`);
      return before
        ? accept(state)
        : become({ ...member, reboot: { step, bootId, wasOnline: false } });
    case 'draining':
      if (before?.step !== 'queued' || member.mode === 'maintenance') return outOfTurn;
      if (rebootingNode(state) !== null) return outOfTurn;
      return become({
        ...member,
        mode: 'standby',
        reboot: { step, bootId, wasOnline: member.mode === 'online' },
      });
    case 'rebooting':
      if (before?.bootId !== bootId || rebootingNode(state) !== node) return outOfTurn;
      if (member.mode === 'maintenance' || groupsToMove(state, node).length > 0) return outOfTurn;
      return become({ ...member, reboot: { ...before, step } });
    case 'done':
    case 'failed':
    case 'cancelled':
      if (before === undefined) return outOfTurn;
      if (step === 'done' && (before.step === 'queued' || before.bootId === bootId))
        return outOfTurn;
      return become({
        ...member,
        lastReboot: { end: step, detail: clipped(detail) },
        mode: before.wasOnline && member.mode === 'standby' ? 'online' : member.mode,
      });
  }
};

/** Each new boot gets a line in the history, also one that no operator has asked for. */
export const booted: MemberRule<'booted'> = (state, member, { node, bootId }) => {
  const after = withMember(state, { ...member, bootId: clipped(bootId) });
  return hasRebooted(state, { node, bootId })
    ? accept(after, { event: 'rebooted', node })
    : accept(after);
};

/** Whether the node has reported another boot before this one. An empty `bootId` is unknown. */
export function hasRebooted(
  state: ClusterState,
  { node, bootId }: Omit<CommandOf<'booted'>, 'kind'>,
): boolean {
  return bootId !== '' && (memberOf(state, node)?.bootId ?? bootId) !== bootId;
}

/** The node whose turn it is. */
export function rebootingNode(state: ClusterState): NodeId | null {
  const found = membersInOrder(state).find(
    ({ reboot }) => reboot !== undefined && reboot.step !== 'queued',
  );
  return found?.member.node ?? null;
}

/** A group that may run on no other node stays, and stops with the machine. */
export function groupsToMove(state: ClusterState, node: NodeId): readonly GroupId[] {
  const others = Object.keys(state.members).filter((member) => member !== node);
  return Object.values(state.groups)
    .filter(
      ({ owner, definition }) =>
        owner === node && others.some((other) => mayRunOn(state, definition, other)),
    )
    .map(({ definition }) => definition.group);
}

function mayRunOn(state: ClusterState, group: GroupDefinition, node: NodeId): boolean {
  const limits = volumesUsedBy(group).map((name) => volumeOf(state, name)?.definition.nodes ?? []);
  return (
    allowsNode(policyOf(group), node) &&
    group.resources.filter(hasLegs).every((mirror) => legDevices(mirror).has(node)) &&
    limits.every((nodes) => nodes.length === 0 || nodes.includes(node))
  );
}
