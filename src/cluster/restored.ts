/**
 * The first state of a cluster that is set up again from a backup. It keeps the name and the identity, and so the tag
 * in the reservation keys. Its epochs begin far above the old ones. So the first takeover preempts the old keys in the
 * usual way, and an old node that comes back finds a newer key. No disk is ever left without a reservation.
 * The tombstones keep the old initiator names, or an old machine could write with its successor's registration.
 */
import { apply } from './apply/apply.ts';
import type { Member } from './definition.ts';
import { membersInOrder } from './queries.ts';
import {
  type ClusterState,
  firstState,
  type GroupState,
  TOMBSTONE_LIMIT,
  tombstoneOf,
} from './state.ts';

type Founding = {
  /** An old member with its new peer id and addresses. */
  readonly founder: Member;
  /** It must pass every epoch that the lost cluster has given out. */
  readonly epochJump: number;
  readonly by: string;
};

/** The state at log index 1. It is under maintenance, and has only the founder. */
export function restoredState(old: ClusterState, { founder, epochJump, by }: Founding) {
  const { node } = founder;
  const former = membersInOrder(old).map(tombstoneOf);
  const others = former.filter((departed) => departed.node !== node);
  const capacity = old.members[node]?.capacity ?? null;
  const groups = Object.entries(old.groups).map(([name, group]) => [name, unowned(group, node)]);
  const { extensions: _, disarmed: __, ...armed } = old;
  const state: ClusterState = {
    ...armed,
    members: { [node]: { member: founder, mode: 'online', role: 'voter', losses: [], capacity } },
    invitations: [],
    // The old keys are refused. Names and numbers are free again, because the definitions and the disks refer to them.
    removed: [...old.removed, ...former].slice(-TOMBSTONE_LIMIT),
    usedNames: old.usedNames.filter((name) => !others.some((other) => other.node === name)),
    usedNumbers: old.usedNumbers.filter(
      (number) => !others.some((other) => other.number === number),
    ),
    groups: Object.fromEntries(groups),
    history: [],
  };
  return apply(state, 1, { kind: 'recover', survivors: [node], epochJump, by });
}

/** It keeps no power duty: the operator has vouched that the old machines are off, and new ones get their names. */
function unowned(group: GroupState, founder: string): GroupState {
  const { definition, pending, revision, revisions, mode, upTo, owner, previousOwner } = group;
  const first = firstState(pending?.definition ?? definition);
  const kept = { revision, revisions, mode, ...(upTo !== undefined && { upTo }) };
  const records = group.serviceData && { serviceData: group.serviceData };
  return { ...first, ...kept, ...records, previousOwner: owner ?? previousOwner ?? founder };
}
