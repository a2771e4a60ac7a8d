/**
 * While a witness votes, the leadership follows the server that serves most groups. The leader's side goes on when the
 * two servers lose each other, and its groups need no election.
 *
 * A transfer makes the leases wait for a few writes on both servers. So it begins only at the moment when both have
 * written the newest entry quickly. After a slow write, the leadership stays until the next write.
 *
 * Without a witness, a leader makes way only for a member that it has never heard. That member may have been away
 * while this leader joined. It then refuses the leader's key, and only another leader can send it the log.
 */

import { extensionOf, memberOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { soonMs } from '../../cluster/timing.ts';
import type { View } from '../../detector/view.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { sharedPlace } from '../../raft/witness/engagement.ts';
import { serversAmong } from '../../raft/witness/voter.ts';
import { Part } from '../context.ts';
import { type Effect, log } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

/** In one term. Commands wait during each attempt. */
const MAX_ATTEMPTS = 3;
/** A member must be missing at two looks in a row, because it may only just be connecting. */
const LOOK_EVERY_MS: Millis = 15_000;

export class LeaderPlacement extends Part<'config' | 'replica' | 'raft' | 'witness' | 'detection'> {
  /** The end of the log. `sinceMs` is null once both servers have it. */
  private newest: { readonly index: number; sinceMs: Millis | null } | null = null;
  private attempts = 0;
  private look: { readonly atMs: Millis; readonly to?: NodeId | undefined } | null = null;

  step(_: OfKind<NodeEvent, 'turn-ended'>, now: Millis): readonly Effect[] {
    const { config, raft, replica, witness } = this.node;
    if (raft.role !== 'leader') this.look = null;
    if (raft.role !== 'leader' || !witness.isVoter) {
      this.newest = null;
      this.attempts = 0;
      return raft.role === 'leader' ? this.reachAll(now) : [];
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
    return this.handOver(to, 'the owner of most groups');
  }

  private reachAll(now: Millis): readonly Effect[] {
    this.look ??= { atMs: now };
    if (now < this.look.atMs + LOOK_EVERY_MS) return [];
    const view = this.node.detection.view(now, []);
    const { voters } = this.node.raft.membership().configuration;
    const to = voters.find((voter) => hearsMore(view, voter));
    const isConfirmed = to !== undefined && to === this.look.to;
    this.look = { atMs: now, to };
    return isConfirmed ? this.handOver(to, 'a voter that reaches more members') : [];
  }

  private handOver(to: NodeId, who: string): readonly Effect[] {
    const timeoutMs = this.node.config.timeouts.electionTimeoutMs;
    return [
      log('info', `this node hands over the leadership to ${who}`, { to }),
      { kind: 'raft', event: { kind: 'transfer', to, timeoutMs } },
    ];
  }
}

/** It hears all that this node hears, so it will not hand the leadership back. */
function hearsMore({ nodes, self }: View, voter: NodeId): boolean {
  if (voter === self || nodes[voter]?.state !== 'alive') return false;
  const heard = new Set([voter, ...(nodes[voter].hears ?? []).map(({ node }) => node)]);
  const all = Object.values(nodes);
  return (
    all.every(({ node, state }) => state !== 'alive' || heard.has(node)) &&
    all.some(({ node, silentMs }) => silentMs === null && heard.has(node))
  );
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
