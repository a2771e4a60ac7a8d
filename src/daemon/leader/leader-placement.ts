/**
 * While a witness votes, the leadership follows the server that serves most groups. The leader's side goes on when the
 * two servers lose each other, and its groups need no election.
 *
 * A transfer makes the leases wait for a few writes on both servers. So it begins only at the moment when both have
 * written the newest entry quickly. After a slow write, the leadership stays until the next write.
 */

import { extensionOf, memberOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { soonMs } from '../../cluster/timing.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { sharedPlace } from '../../raft/witness/engagement.ts';
import { serversAmong } from '../../raft/witness/voter.ts';
import { Part } from '../context.ts';
import { type Effect, log } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

/** In one term. Commands wait during each attempt. */
const MAX_ATTEMPTS = 3;

export class LeaderPlacement extends Part<'config' | 'replica' | 'raft' | 'witness'> {
  /** The end of the log. `sinceMs` is null once both servers have it. */
  private newest: { readonly index: number; sinceMs: Millis | null } | null = null;
  private attempts = 0;

  step(_: OfKind<NodeEvent, 'turn-ended'>, now: Millis): readonly Effect[] {
    const { config, raft, replica, witness } = this.node;
    if (raft.role !== 'leader' || !witness.isVoter) {
      this.newest = null;
      this.attempts = 0;
      return [];
    }
    const status = raft.status();
    if (this.newest?.index !== status.lastIndex)
      this.newest = { index: status.lastIndex, sinceMs: now };
    if (this.newest.sinceMs === null || sharedPlace(status) === null) return [];
    const wasQuick = now - this.newest.sinceMs <= soonMs(config.timeouts);
    this.newest.sinceMs = null;
    if (!wasQuick || status.transferringTo !== null || this.attempts >= MAX_ATTEMPTS) return [];
    const to = serversAmong(status.configuration.voters).find((server) =>
      leadsBetter(replica.state, { server, leader: config.node }),
    );
    if (to === undefined) return [];
    this.attempts += 1;
    return [
      log('info', 'this node hands over the leadership to the owner of most groups', { to }),
      {
        kind: 'raft',
        event: { kind: 'transfer', to, timeoutMs: config.timeouts.electionTimeoutMs },
      },
    ];
  }
}

/**
 * False while a group starts or stops, because the numbers are about to change. A group with an extension does not
 * count: it needs no leader, and its daemon may have handed the leadership over for a restart.
 */
function leadsBetter(
  state: ClusterState,
  { server, leader }: Readonly<Record<'server' | 'leader', NodeId>>,
): boolean {
  if (server === leader || memberOf(state, server)?.role !== 'voter') return false;
  const owned = Object.values(state.groups).filter(({ owner }) => owner !== null);
  if (owned.some(({ phase }) => phase !== 'serving')) return false;
  const servedBy = (node: NodeId): number =>
    owned.filter((group) => group.owner === node && extensionOf(state, group) === null).length;
  return servedBy(server) > servedBy(leader);
}
