/**
 * The storage knows a machine by its iSCSI initiator name, NQN or NVMe host identifier. Two members with one such name
 * are one machine to the storage, so neither can fence the other. Then neither gets a group with a disk.
 *
 * The names are committed, because the dangerous twin is the one that is frozen or cut off. A removed machine may
 * also thaw. So its names stay in its tombstone, until an operator lets a member inherit them.
 */

import type { NodeId } from '../lib/ids.ts';
import { accept, type MemberRule, refuse, withMember } from './apply/result.ts';
import { isSharedDisk } from './definition.ts';
import { memberOf } from './queries.ts';
import type { ClusterState, GroupState } from './state.ts';

export const setInitiators: MemberRule<'set-initiators'> = (state, member, command) => {
  const { node, initiators } = command;
  if (member.initiators?.join() === initiators.join()) return accept(state);
  const after = withMember(state, { ...member, initiators });
  const detail = [initiators.join(', '), clashOf(after, node) ?? []].flat().join('; ');
  return accept(after, { event: 'initiators', node, detail });
};

/** Says with which member the node shares a name. Null if it shares none. */
export function clashOf(state: ClusterState, node: NodeId): string | null {
  for (const name of memberOf(state, node)?.initiators ?? []) {
    const twin = Object.values(state.members).find(
      ({ member, initiators }) => member.node !== node && initiators?.includes(name),
    );
    if (twin !== undefined)
      return `${node} and ${twin.member.node} are both ${name} to the storage`;
    const former = state.removed.findLast(({ initiators }) => initiators?.includes(name));
    if (former !== undefined)
      return `${node} and a removed member, ${former.node}, are both ${name} to the storage`;
  }
  return null;
}

/** An operator vouches that no removed machine uses the names of this node any more. */
export const inheritInitiators: MemberRule<'inherit-initiators'> = (
  state,
  member,
  { node, by },
) => {
  if (member.initiators === undefined)
    return refuse('PREFLIGHT_UNKNOWN', `${node} has not reported its initiator names yet`);
  const detail = `${member.initiators.join(', ')}; inherited, by ${by}`;
  const own = memberOf(state, node)?.initiators ?? [];
  const removed = state.removed.map((former) =>
    former.initiators
      ? { ...former, initiators: former.initiators.filter((name) => !own.includes(name)) }
      : former,
  );
  return accept({ ...state, removed }, { event: 'initiators', node, detail });
};

/** The clash that bars the node from this group, or null. */
export function clashFor(state: ClusterState, group: GroupState, node: NodeId): string | null {
  const hasDisk = group.definition.resources.some(isSharedDisk);
  return hasDisk ? clashOf(state, node) : null;
}
