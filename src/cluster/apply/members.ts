/**
 * Commands that create the cluster and say which nodes belong to it. A member's name and number are
 * given again only to its replacement, which has a new key. By then the old member is removed: it is out
 * of Raft's configuration, and its last lease is over.
 */

import { MAX_EPOCH, type NodeId } from '../../lib/ids.ts';
import { mapValues } from '../../lib/map.ts';
import { withUnknownData } from '../data-past.ts';
import { MAX_MEMBER_NUMBER, type Member, memberNumberSchema } from '../definition.ts';
import { withLostEpochs } from '../issued-keys.ts';
import { isName, NAME_RULE } from '../name.ts';
import { withLostMembers } from '../power-duty.ts';
import { afterUnknownEpochs } from '../predecessor.ts';
import {
  heldBy,
  invitationOf,
  lastHolderOf,
  memberOf,
  membersInOrder,
  whyLegKeepsMember,
} from '../queries.ts';
import {
  type ClusterState,
  type GroupState,
  INVITATION_LIMIT,
  type MemberState,
  TOMBSTONE_LIMIT,
  tombstoneOf,
} from '../state.ts';
import { firstTiming } from '../timing.ts';
import { allVolumes, volumeHeldBy } from '../volume-queries.ts';
import { isWitnessAddress, WITNESS_RULE } from '../witness-address.ts';
import { onWitnessDisk } from '../witness-disk.ts';
import { withExtension } from './extension.ts';
import { withStaleLegs } from './mirrors.ts';
import { disowned } from './ownership.ts';
import {
  accept,
  type MemberRule,
  type Refused,
  type Rule,
  refuse,
  withMember,
  without,
} from './result.ts';
import { withoutMemberships } from './volume-generation.ts';

export const createCluster: Rule<'create-cluster'> = (state, command) => {
  const { clusterId, firstEpoch } = command;
  if (state.clusterId !== null) {
    return refuse('CLUSTER_EXISTS', `this is cluster ${state.clusterId}`);
  }
  if (clusterId === '') return refuse('INVALID_DEFINITION', 'the cluster id is empty');
  if (!Number.isInteger(firstEpoch) || firstEpoch < 1 || firstEpoch > MAX_EPOCH) {
    return refuse('INVALID_DEFINITION', `first epoch ${firstEpoch} is not 1 … 2^32-1`);
  }
  const timing = command.timeouts === undefined ? null : firstTiming(command.timeouts);
  const created = { ...state, clusterId, timing, firstEpoch, lastEpoch: firstEpoch - 1 };
  return accept(created, { event: 'created', detail: clusterId });
};

export const invite: Rule<'invite'> = (state, { kind: _, ...invited }) => {
  const { peerId, node, role, by, replaces } = invited;
  if (peerId === '') return refuse('INVALID_DEFINITION', 'the peer id is empty');
  if (invitationOf(state, peerId) !== null) return refuse('INVITATION_EXISTS', peerId);
  if (Object.values(state.members).some((other) => other.member.peerId === peerId)) {
    return refuse('MEMBER_EXISTS', `peer ${peerId}`);
  }
  if (state.invitations.length >= INVITATION_LIMIT) {
    return refuse('TOO_MANY_INVITATIONS', `${INVITATION_LIMIT} are open`);
  }
  if (replaces !== undefined) {
    if (lastHolderOf(state, node ?? '')?.peerId !== replaces)
      return refuse('UNKNOWN_NODE', `node ${node}`);
  } else if (node !== null) {
    if (!isName(node)) return refuse('INVALID_DEFINITION', `node ${node}: ${NAME_RULE}`);
    if (memberOf(state, node) !== null) return refuse('MEMBER_EXISTS', `node ${node}`);
    if (state.usedNames.includes(node)) return refuse('NAME_USED', `node ${node}`);
  }
  const after = { ...state, invitations: [...state.invitations, { ...invited, usedBy: null }] };
  return accept(after, { event: 'invited', node, detail: `as ${role}, by ${by}` });
};

/** The leader also drops expired invitations this way. A used one leaves no line in the history. */
export const revokeInvitation: Rule<'revoke-invitation'> = (state, { peerId, by }) => {
  const invitation = invitationOf(state, peerId);
  if (invitation === null) return refuse('INVITATION_UNKNOWN', peerId);
  const after = {
    ...state,
    invitations: state.invitations.filter((other) => other !== invitation),
  };
  if (invitation.usedBy !== null) return accept(after);
  return accept(after, { event: 'invitation-revoked', node: invitation.node, detail: `by ${by}` });
};

export const admitMember: Rule<'admit-member'> = (before, command) => {
  const { member, invitation: key } = command;
  const { node, number } = member;
  const used = key === null ? null : invitationOf(before, key);
  const former = lastHolderOf(before, node);
  const isReplacement =
    former !== null && former.peerId === used?.replaces && former.number === number;
  if (isReplacement && before.removed.some(({ peerId }) => peerId === member.peerId)) {
    return refuse('REMOVED', `the replacement of ${node} needs a new key`);
  }
  const state = isReplacement ? vacated(before, member) : before;
  const refused = refuseMember(state, member) ?? refuseInvitation(state, node, key);
  if (refused !== null) return refused;
  const capacity = former?.capacity ?? null;
  const role = used?.role ?? 'voter';
  const admitted: ClusterState = {
    ...withMember(state, { member, mode: 'online', role, losses: [], capacity }),
    invitations: state.invitations.map((invitation) =>
      invitation === used ? { ...invitation, usedBy: node } : invitation,
    ),
    usedNumbers: [...state.usedNumbers, number],
    usedNames: [...state.usedNames, node],
  };
  const where = isReplacement ? 'on a new machine, ' : '';
  const detail = `${where}as ${role}${used === null ? '' : `, invited by ${used.by}`}`;
  return accept(admitted, { event: 'member-admitted', node, detail });
};

/**
 * Frees name and number. A group that the old machine left behind must not mistake the new one for it:
 * a power fence would then skip the old machine, or switch the new one off.
 */
function vacated(state: ClusterState, { node, number }: Member): ClusterState {
  const old = `${node} (replaced)`;
  return {
    ...state,
    usedNames: state.usedNames.filter((name) => name !== node),
    usedNumbers: state.usedNumbers.filter((other) => other !== number),
    groups: mapValues(state.groups, (group) => ({
      ...group,
      ...(group.previousOwner === node && group.phase !== 'serving' && { previousOwner: old }),
      powerDuties: group.powerDuties.map((duty) =>
        duty.node === node ? { ...duty, node: old } : duty,
      ),
    })),
  };
}

function refuseMember(state: ClusterState, member: Member): Refused | null {
  const { node, number, peerId } = member;
  if (!isName(node)) return refuse('INVALID_DEFINITION', `node ${node}: ${NAME_RULE}`);
  if (peerId === '') return refuse('INVALID_DEFINITION', `node ${node}: no peer id`);
  if (!memberNumberSchema.safeParse(number).success) {
    return refuse('INVALID_DEFINITION', `member number ${number} is not 1 … ${MAX_MEMBER_NUMBER}`);
  }
  const twin = Object.values(state.members).find((other) => collides(other.member, member));
  if (twin !== undefined) return refuse('MEMBER_EXISTS', `like ${twin.member.node}`);
  if (state.usedNames.includes(node)) return refuse('NAME_USED', `node ${node}`);
  if (state.usedNumbers.includes(number)) return refuse('NUMBER_USED', `member number ${number}`);
  return null;
}

/** Only founders need no invitation. They are admitted before the first epoch is given out. */
function refuseInvitation(state: ClusterState, node: NodeId, key: string | null): Refused | null {
  if (key === null) {
    if (state.lastEpoch < state.firstEpoch) return null;
    return refuse('INVITATION_REQUIRED', `node ${node}`);
  }
  const invitation = invitationOf(state, key);
  if (invitation === null) return refuse('INVITATION_UNKNOWN', key);
  if (invitation.usedBy !== null) {
    return refuse('INVITATION_USED', `${invitation.usedBy} has used this invitation`);
  }
  if (invitation.node === null || invitation.node === node) return null;
  return refuse('INVITATION_MISMATCH', `made for ${invitation.node}, not for ${node}`);
}

function collides(a: Member, b: Member): boolean {
  if (a.node === b.node || a.peerId === b.peerId) return true;
  const taken = new Set(Object.values(a.addresses));
  return Object.values(b.addresses).some((address) => taken.has(address));
}

export const setRole: MemberRule<'set-role'> = (state, member, { node, role, by }) => {
  if (member.role === role) return accept(state);
  const after = withMember(state, { ...member, role });
  if (!Object.values(after.members).some((candidate) => candidate.role === 'voter')) {
    return refuse('LAST_VOTER', `node ${node}`);
  }
  const groups =
    role === 'leaving' ? mapValues(state.groups, (group) => awayFrom(node, group)) : state.groups;
  return accept({ ...after, groups }, { event: 'role', node, detail: `${role}, by ${by}` });
};

export const setWitness: Rule<'set-witness'> = (state, { address, by }) => {
  if (address === state.witness) return accept(state);
  if (address !== null && !isWitnessAddress(address)) {
    return refuse('INVALID_DEFINITION', `witness ${address}: ${WITNESS_RULE}`);
  }
  for (const { definition, pending } of Object.values(state.groups)) {
    const resources = [...definition.resources, ...(pending?.definition.resources ?? [])];
    const taken = onWitnessDisk(address, resources);
    if (taken) return refuse('WITNESS_DISK_SHARED', `${taken.name} of group ${definition.group}`);
  }
  const volume = allVolumes(state).find((candidate) =>
    onWitnessDisk(address, [candidate.definition.disk]),
  );
  if (volume) return refuse('WITNESS_DISK_SHARED', `volume ${volume.definition.volume}`);
  const detail = `${address ?? 'none'}, by ${by}`;
  return accept({ ...state, witness: address }, { event: 'witness', detail });
};

/** The group neither goes to this node nor prefers it any more. */
function awayFrom(node: NodeId, group: GroupState): GroupState {
  const next = group.releaseTo === node ? { ...group, releaseTo: null } : group;
  return next.locationPreference?.node === node ? { ...next, locationPreference: null } : next;
}

/** The member must still be leaving, so an operator can call it back until this entry. */
export const removeMember: MemberRule<'remove-member'> = (state, member, { node }) => {
  if (member.role !== 'leaving') return refuse('MEMBER_NOT_LEAVING', `${node} is a ${member.role}`);
  const held = heldBy(state, node);
  if (held !== null) {
    return refuse('MEMBER_IN_USE', `${node} may still run ${held.definition.group}`);
  }
  const volume = volumeHeldBy(state, node)?.definition.volume;
  if (volume !== undefined) return refuse('MEMBER_IN_USE', `${node} has mounted ${volume}`);
  const leg = whyLegKeepsMember(state, node);
  if (leg !== null) return refuse('MIRROR_LAST_LEG', leg);
  return accept(withTombstone(withExtension(state, node, null), member), {
    event: 'member-removed',
    node,
  });
};

/**
 * The lost majority may have given out epochs that the survivors never saw. So the counter jumps, and no
 * group starts before an operator ends the maintenance. Unfinished epochs stay: their leases may still run.
 */
export const recover: Rule<'recover'> = (state, command) => {
  const { survivors, epochJump, by } = command;
  if (survivors.length === 0) return refuse('LAST_VOTER', 'no member survives');
  const unknownPeer = survivors.find((node) => memberOf(state, node) === null);
  if (unknownPeer !== undefined) return refuse('UNKNOWN_NODE', `node ${unknownPeer}`);
  if (epochJump < 1) return refuse('INVALID_DEFINITION', 'the epochs must jump by 1 or more');
  if (state.lastEpoch + epochJump > MAX_EPOCH) {
    return refuse('EPOCHS_EXHAUSTED', `epoch ${state.lastEpoch} and ${epochJump} more`);
  }
  const lost = membersInOrder(state).filter(({ member }) => !survivors.includes(member.node));
  const names = lost.map(({ member }) => member.node);
  const isLost = (name: NodeId | null): boolean => name !== null && names.includes(name);
  const reduced = lost.reduce(withTombstone, withStaleLegs(withoutMemberships(state), 'all'));
  const lastEpoch = state.lastEpoch + epochJump;
  const recovered: ClusterState = {
    ...reduced,
    members: mapValues(reduced.members, (member) => ({ ...member, role: 'voter' as const })),
    groups: mapValues(state.groups, (before) => {
      const known = withUnknownData(state, before);
      const group = withLostMembers(afterUnknownEpochs(known), names, lastEpoch);
      const left = isLost(group.owner) ? disowned(group) : group;
      return isLost(left.releaseTo) ? { ...left, releaseTo: null } : left;
    }),
    ...withLostEpochs(state, { from: state.lastEpoch + 1, to: lastEpoch }),
    lastEpoch,
    mode: 'maintenance',
    recovered: true,
  };
  const gone = lost.length === 0 ? '' : ` without ${names.join(', ')}`;
  const detail = `with ${survivors.join(', ')}${gone}, by ${by}`;
  return accept(recovered, { event: 'recovered', detail });
};

function withTombstone(state: ClusterState, member: MemberState): ClusterState {
  const removed = [...state.removed, tombstoneOf(member)].slice(-TOMBSTONE_LIMIT);
  const { node } = member.member;
  return { ...withStaleLegs(state, [node]), members: without(state.members, node), removed };
}
