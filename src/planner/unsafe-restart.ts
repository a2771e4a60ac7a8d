/**
 * Keeps a group where it is while its owner knows that it would not start again. A service may run on with a tablespace
 * on a local disk, or with a syntax error in its settings. A move would stop it, and every node would refuse the start.
 *
 * The finding is committed state, so it outlives a restart of the daemon, a lapse of the lease and a change of the
 * leader. It holds back a move, a standby of the node, a reboot and a failback alike. It never holds back a failover,
 * because an owner that is lost or stalled serves no client.
 */
import { unsafeRestartIn } from '../cluster/data-past.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import { followersOf } from './neighbours.ts';

/** Why the group must not stop, or null. Groups that run `with` it count too, since they would have to follow. */
export function whyRestartIsUnsafe(state: ClusterState, group: GroupState): string | null {
  // A set visits what is added to it during the loop.
  const tied = new Set([group]);
  for (const member of tied) {
    if (member.phase !== 'serving' || member.owner !== group.owner) continue;
    const name = member.definition.group;
    for (const { resource, expected } of member.serviceData ?? []) {
      const reason = unsafeRestartIn(member, expected);
      if (reason !== null) return `${resource} of ${name} would not survive a restart: ${reason}`;
    }
    for (const follower of followersOf(state, name)) tied.add(follower);
  }
  return null;
}
