/**
 * Keeps a group where it is while its owner knows that it would not start again. A service may run on with a tablespace
 * on a local disk, or with a syntax error in its settings. A move would stop it, and every node would refuse the start.
 *
 * The finding is committed state, so it outlives a restart of the daemon, a lapse of the lease and a change of the
 * leader. It holds back a move, a standby of the node, a reboot and a failback alike. It never holds back a failover,
 * because an owner that is lost or stalled serves no client.
 */
import { failureText } from '../cluster/apply-edits.ts';
import { unsafeRestartIn } from '../cluster/data-past.ts';
import { fatalFailureOf } from '../cluster/level-2-edits.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import { followersOf } from './neighbours.ts';

/** Why the group must not stop, or null. Groups that run `with` it count too, since they would have to follow. */
export function whyRestartIsUnsafe(state: ClusterState, group: GroupState): string | null {
  return firstAmongTied(state, group, (member) => faultOfData(member) ?? faultOfEdit(member));
}

/** For a command that may be the remedy for a failed edit: a new definition, or the restart of one resource. */
export function whyDataForbidRestart(state: ClusterState, group: GroupState): string | null {
  return firstAmongTied(state, group, faultOfData);
}

function faultOfData(group: GroupState): string | null {
  for (const { resource, expected } of group.serviceData ?? []) {
    const reason = unsafeRestartIn(group, expected);
    if (reason !== null)
      return `${resource} of ${group.definition.group} would not survive a restart: ${reason}`;
  }
  return null;
}

function faultOfEdit(group: GroupState): string | null {
  const failure = fatalFailureOf(group);
  if (failure === null) return null;
  const name = group.definition.group;
  const remedy = `correct it, or run \`holdfast apply --rollback ${name}\``;
  return `the new definition of ${name} fails for ${failureText(failure)}; ${remedy}`;
}

function firstAmongTied(
  state: ClusterState,
  group: GroupState,
  faultOf: (member: GroupState) => string | null,
): string | null {
  // A set visits what is added to it during the loop.
  const tied = new Set([group]);
  for (const member of tied) {
    if (member.phase !== 'serving' || member.owner !== group.owner) continue;
    const fault = faultOf(member);
    if (fault !== null) return fault;
    for (const follower of followersOf(state, member.definition.group)) tied.add(follower);
  }
  return null;
}
