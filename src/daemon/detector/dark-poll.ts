/**
 * When the leader finds a node dark, it asks the voters. Each one answers as soon as it finds that node dark too.
 * Enough answers prove that the node has lost its majority after the question. So it has voided each earlier grant.
 *
 * A lost answer is not repeated: the leader then waits for the lease.
 * Reference: src/daemon/detector/README.md, "The short wait".
 */
import { extensionOfNode, memberOf } from '../../cluster/queries.ts';
import type { Epoch, Millis, NodeId } from '../../lib/ids.ts';
import { Part } from '../context.ts';
import { type Effect, report } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type PollEvent =
  OfKind<Effect, 'dark' | 'leadership'> | OfKind<NodeEvent, 'dark-poll-reply' | 'heartbeat'>;

type Poll = {
  readonly requestId: number;
  readonly askedMs: Millis;
  readonly agreed: Set<NodeId>;
  readonly lastLoss: Epoch | undefined;
};

export class DarkPoll extends Part<
  'config' | 'incarnation' | 'replica' | 'raft' | 'witness' | 'members' | 'pulse'
> {
  private readonly polls = new Map<NodeId, Poll>();
  private horizonMs: Millis = Infinity;
  private lastRequestId = 0;

  step(event: PollEvent, now: Millis): readonly Effect[] {
    if (this.node.raft.role !== 'leader') return [];
    switch (event.kind) {
      case 'leadership':
        this.horizonMs = event.horizonMs ?? now;
        this.polls.clear();
        return this.node.members.peers.flatMap((node) => this.ask(node, now));
      case 'dark':
        return this.ask(event.node, now);
      case 'dark-poll-reply':
        return this.count(event);
      case 'heartbeat':
        return this.reportReturn(event.heartbeat.from, now);
    }
  }

  private ask(node: NodeId, now: Millis): readonly Effect[] {
    const { config, incarnation, pulse, witness } = this.node;
    const dark = pulse.darknessOf(node);
    // A server that has led with the witness in the dark has kept its lease.
    if (dark.kind !== 'dark' || (witness.isVoter && this.horizonMs >= dark.sinceMs)) return [];
    const requestId = ++this.lastRequestId;
    const lastLoss = this.lastLossOf(node);
    this.polls.set(node, { requestId, askedMs: now, agreed: new Set(), lastLoss });
    const question = { from: config.node, incarnation, requestId, node, terms: pulse.terms };
    return pulse.servers
      .filter((to) => to !== node)
      .map((to) => ({ kind: 'send', message: { kind: 'dark-poll', ...question, to } }));
  }

  private count(reply: OfKind<NodeEvent, 'dark-poll-reply'>): readonly Effect[] {
    const { incarnation, pulse, replica } = this.node;
    const poll = this.polls.get(reply.node);
    if (poll?.requestId !== reply.requestId || reply.incarnation !== incarnation) return [];
    if (poll.agreed.add(reply.from).size !== pulse.tooMany || reply.terms !== pulse.terms)
      return [];
    if (extensionOfNode(replica.state, reply.node) !== null) return [];
    return [{ kind: 'lease-voided', node: reply.node, grantsUpToMs: poll.askedMs }];
  }

  /** The same daemon is back, so its machine was only paused or cut off. The operator may want a longer timeout. */
  private reportReturn(node: NodeId, now: Millis): readonly Effect[] {
    const { detectionMs, heartbeatMs, leaseMs } = this.node.config.timeouts;
    const poll = this.polls.get(node);
    const dark = this.node.pulse.darknessOf(node);
    if (poll === undefined || dark.kind === 'dark') return [];
    if (now < (dark.kind === 'ended' ? dark.untilMs : 0) + heartbeatMs / 2) return [];
    this.polls.delete(node);
    if (dark.kind === 'never' || poll.lastLoss === this.lastLossOf(node)) return [];
    const silentMs = Math.round(dark.untilMs - dark.sinceMs + detectionMs);
    const command = { kind: 'returned', node, silentMs } as const;
    return [report(command, now + leaseMs)];
  }

  private lastLossOf(node: NodeId): Epoch | undefined {
    return memberOf(this.node.replica.state, node)?.losses.at(-1);
  }
}
