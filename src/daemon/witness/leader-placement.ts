/**
 * While a witness votes, the leadership follows the server that serves most groups. The leader's side goes on when the
 * two servers lose each other, and its groups need no election.
 *
 * A transfer makes the leases wait for a few writes on both servers. So it begins only at the moment when both have
 * written the newest entry quickly. After a slow write, the leadership stays until the next write.
 *
 * It also stays while an owner is stalled, because that owner's daemon may be too new to know since when.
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
import { type Effect, log, report } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

/** In one term. Commands wait during each attempt. */
const MAX_ATTEMPTS = 3;
/** A member must be missing at two looks in a row, because it may only just be connecting. */
const LOOK_EVERY_MS: Millis = 15_000;

export class LeaderPlacement extends Part<
  'config' | 'bootId' | 'replica' | 'raft' | 'witness' | 'detection' | 'leader'
> {
  /** The end of the log. `sinceMs` is null once a quorum of servers and `wanted` have it. */
  private newest: { readonly index: number; sinceMs: Millis | null } | null = null;
  private attempts = 0;
  /** A stall has held a transfer back. */
  private isPostponed = false;
  /** `to` hears more members. It is `wanted` from its second look until its next write. */
  private look: { atMs: Millis; to?: NodeId | undefined; wanted?: NodeId } | null = null;

  step(_: OfKind<NodeEvent, 'turn-ended'>, now: Millis): readonly Effect[] {
    if (this.node.raft.role === 'leader')
      return this.attempts < MAX_ATTEMPTS
        ? [...this.handOver(now), ...this.afterStall(), ...this.reachAll(now)]
        : [];
    this.newest = this.look = null;
    this.attempts = 0;
    this.isPostponed = false;
    return [];
  }

  private handOver(now: Millis): readonly Effect[] {
    const { config, raft, replica, witness } = this.node;
    const { node: leader, timeouts } = config;
    const status = raft.status();
    const { lastIndex: index, followers } = status;
    const wanted = this.look?.wanted;
    if (this.newest?.index !== index) this.newest = { index, sinceMs: now };
    if (this.newest.sinceMs === null || sharedPlace(status) === null) return [];
    if (followers.some(({ node, matchIndex }) => node === wanted && matchIndex < index)) return [];
    const wasQuick = now - this.newest.sinceMs <= soonMs(timeouts);
    this.newest.sinceMs = null;
    delete this.look?.wanted;
    if (!wasQuick || status.transferringTo !== null) return [];
    const ownsMore = (server: NodeId) => leadsBetter(replica.state, { server, leader });
    const to = witness.isVoter ? serversAmong(status.configuration.voters).find(ownsMore) : wanted;
    if (to === undefined) return [];
    this.isPostponed = witness.isVoter && this.node.leader.knowsOfStall;
    if (this.isPostponed) return [];
    this.attempts += 1;
    const who = witness.isVoter ? 'the owner of most groups' : 'a voter that reaches more members';
    return [
      log('info', `this node hands over the leadership to ${who}`, { to }),
      { kind: 'raft', event: { kind: 'transfer', to, timeoutMs: timeouts.electionTimeoutMs } },
    ];
  }

  private afterStall(): readonly Effect[] {
    if (!this.isPostponed || this.node.leader.knowsOfStall) return [];
    this.isPostponed = false;
    return [this.writeToMeasure()];
  }

  /** An idle cluster has no write to measure. So the leader repeats the report of its boot, which changes nothing. */
  private writeToMeasure(): Effect {
    return report({ kind: 'booted', node: this.node.config.node, bootId: this.node.bootId });
  }

  private reachAll(now: Millis): readonly Effect[] {
    const { raft, witness, detection } = this.node;
    this.look ??= { atMs: now };
    if (witness.isVoter || now < this.look.atMs + LOOK_EVERY_MS) return [];
    const view = detection.view(now, []);
    const to = raft.membership().configuration.voters.find((voter) => hearsMore(view, voter));
    const isConfirmed = to !== undefined && to === this.look.to;
    this.look = { atMs: now, to, ...(isConfirmed && { wanted: to }) };
    return isConfirmed ? [this.writeToMeasure()] : [];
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
