/** Read-only questions about the replicated state. */
import type { Epoch, GroupId, NodeId } from '../lib/ids.ts';
import type { Mode } from './command.ts';
import { whyLegIsNeeded } from './mirror.ts';
import type {
  ClusterState,
  Extension,
  GroupState,
  Invitation,
  MemberState,
  Revision,
  Tombstone,
  UnfinishedEpoch,
} from './state.ts';
import { runDefinition, runsUpTo } from './up-to.ts';

/** Finds only the table's own entries, since an operator may call a group `constructor`. */
export function lookup<T>(table: Readonly<Record<string, T>>, name: string): T | null {
  return Object.hasOwn(table, name) ? (table[name] ?? null) : null;
}

export function groupOf(state: ClusterState, group: GroupId): GroupState | null {
  return lookup(state.groups, group);
}

export function memberOf(state: ClusterState, node: NodeId): MemberState | null {
  return lookup(state.members, node);
}

/** The member that has this name, or the last one that had it. */
export function lastHolderOf(state: ClusterState, node: NodeId): Tombstone | null {
  return (
    memberOf(state, node)?.member ??
    state.removed.findLast((former) => former.node === node) ??
    null
  );
}

/** Whether the cluster has had a group of this name, and has none now. */
export function isDeleted(state: ClusterState, group: GroupId): boolean {
  return groupOf(state, group) === null && state.deleted.includes(group);
}

/**
 * Why the member must stay for its mirrors. Null: it need not. A member that is being replaced may go, because its leg
 * may have outlived its system. That leg is then stale until an operator trusts it.
 */
export function whyLegKeepsMember(state: ClusterState, node: NodeId): string | null {
  const peerId = memberOf(state, node)?.member.peerId;
  const isReplaced = state.invitations.some(({ replaces }) => replaces === peerId);
  return isReplaced ? null : whyLegIsNeeded(state, node);
}

/** The invitation with this key, open or used. */
export function invitationOf(state: ClusterState, peerId: string): Invitation | null {
  return state.invitations.find((invitation) => invitation.peerId === peerId) ?? null;
}

/** Whether a part of the group may be up on some node. */
export function isInUse(group: GroupState): boolean {
  return group.owner !== null || group.unfinished.length > 0;
}

/** Members in the order of their numbers. */
export function membersInOrder(state: ClusterState): readonly MemberState[] {
  return Object.values(state.members).sort((a, b) => a.member.number - b.member.number);
}

/** A group that still counts on this node: owned by it, on its way to it, or not proven down there. */
export function heldBy(state: ClusterState, node: NodeId): GroupState | null {
  const holds = (group: GroupState): boolean =>
    group.owner === node ||
    group.releaseTo === node ||
    group.unfinished.some((unfinished) => unfinished.node === node);
  return Object.values(state.groups).find(holds) ?? null;
}

/** The owner of an epoch that is not proven down, or null. */
export function unfinishedEpoch(group: GroupState, epoch: Epoch): UnfinishedEpoch | null {
  return group.unfinished.find((ownership) => ownership.epoch === epoch) ?? null;
}

/** The node that may still run the group's newest epoch, or null. It need not be the owner any more. */
export function holderOf(group: GroupState): NodeId | null {
  const newest = unfinishedEpoch(group, group.epoch);
  return newest === null || newest.isVacated ? null : newest.node;
}

export function extensionOfNode(state: ClusterState, node: NodeId): Extension | null {
  return lookup(state.extensions ?? {}, node);
}

/** The long lease that keeps the group on its node, or null. No long lease covers an older epoch. */
export function extensionOf(state: ClusterState, group: GroupState): Extension | null {
  const holder = holderOf(group);
  return holder === null ? null : extensionOfNode(state, holder);
}

/** The modes of the cluster, the group and its volumes. */
function modesOver({ mode, volumes }: ClusterState, group: GroupState): readonly Mode[] {
  if (volumes === undefined) return [mode, group.mode];
  const below = group.definition.resources.flatMap(
    ({ type, parameters }) =>
      (type === 'volume' && lookup(volumes, String(parameters['volume']))?.mode) || [],
  );
  return [mode, group.mode, ...below];
}

/** The strictest mode that applies to the group. Maintenance beats standby, because it forbids any change. */
export function modeOf(state: ClusterState, group: GroupState): Mode {
  const modes = modesOver(state, group);
  if (modes.includes('maintenance')) return 'maintenance';
  return modes.includes('standby') ? 'standby' : 'online';
}

/** Whether the group is left alone now: it, the cluster or the node that has it is in maintenance. */
export function inMaintenance(state: ClusterState, group: GroupState): boolean {
  if (modeOf(state, group) === 'maintenance') return true;
  // A node that the group is on its way to does not have it yet.
  const home = group.owner ?? (group.releaseTo === null ? homeOf(state, group) : null);
  return home !== null && memberOf(state, home)?.mode === 'maintenance';
}

/**
 * The node that had the group, or the node to which it was on its way. Null: under maintenance nothing
 * starts it, since it was not running before, or was stopped on purpose.
 */
export function homeOf(state: ClusterState, group: GroupState): NodeId | null {
  const isUnwanted = modesOver(state, group).includes('standby') || state.recovered;
  if (isUnwanted) return null;
  const { owner, phase, releaseTo, releaseReason, previousOwner } = group;
  if (owner !== null && phase !== 'releasing') return owner;
  return releaseReason === 'boot' ? null : (releaseTo ?? owner ?? previousOwner);
}

/** The resources in maintenance. Maintenance of the group, its owner or the cluster covers all of them. */
export function unmanagedIn(state: ClusterState, group: GroupState): readonly string[] {
  if (!inMaintenance(state, group) && runsUpTo(group) === undefined) return group.unmanaged;
  return runDefinition(group).resources.map(({ name }) => name);
}

/** The definitions to which `holdfast apply --rollback` can return, and the present one. Oldest first. */
export function revisionsOf(state: ClusterState, name: GroupId): readonly Revision[] {
  const group = groupOf(state, name);
  const last = group ?? state.restorable.find(({ definition }) => definition.group === name);
  if (last === undefined) return [];
  return [...(group?.revisions ?? []), { revision: last.revision, definition: last.definition }];
}

/** How many definitions have been pending in this revision. With the revision, it tells whether anybody has edited. */
export function pendingCount({ pending }: GroupState): number {
  return pending === null ? 0 : (pending.count ?? 1);
}

const counts = new WeakMap<ClusterState['groups'], number>();

/** Counts once for each state, so a rule may ask for each group. */
export function groupCount({ groups }: ClusterState): number {
  const count = counts.get(groups) ?? Object.keys(groups).length;
  counts.set(groups, count);
  return count;
}
