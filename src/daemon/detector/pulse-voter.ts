/**
 * The voter's side of the pulse: it finds owners dark, and tells the leader so.
 *
 * The answer "dark" lets the next owner skip the rest of a lease. So a voter gives it only while it holds the owner's
 * promise to void that lease (`pulse-owner.ts`). It never answers "no": the leader then waits for the lease.
 *
 * A voter that hears no majority has no opinion: when all interconnects are silent, every peer looks dark. When they
 * come back, the leader's question can overtake the owner's first ping. So the voter holds its answer back until it
 * has heard a majority for a detection time, and drops the answer if the darkness ends. That cannot weaken P4,
 * because the network may delay or lose any answer too.
 *
 * Reference: src/daemon/detector/README.md, "The short wait", rule 3.
 */
import type { DerivedTimeouts } from '../../cluster/timing.ts';
import type { Heartbeat } from '../../detector/heartbeat.ts';
import { silenceUntilDarkMs } from '../../detector/pulse.ts';
import { assert, assertDefined } from '../../lib/assert.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { type Context, type Darkness, type NodeContext, Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import type { Contact } from './pulse-owner.ts';

type Node = Context<'config' | 'incarnation' | 'witness'>;
type Quorum = Pick<NodeContext['pulse'], 'servers' | 'terms'> & {
  contactWith(node: NodeId): Contact;
};
type Poll = OfKind<NodeEvent, 'dark-poll'>;

type OwnersPromise =
  /** Its newest heartbeat has promised nothing, or its daemon has fallen silent while its kernel answered. */
  | { readonly kind: 'none' }
  | {
      readonly kind: 'given';
      readonly atMs: Millis;
      readonly pulse: NonNullable<Heartbeat['pulse']>;
    };

/** One daemon of a peer. */
type Owner = {
  darkness: Darkness;
  promise: OwnersPromise;
  /** This node has released it from the promises before this revision. */
  leastRevision: number;
  /** The leader's newest question about it. The question waits here until the owner is dark. */
  poll: Poll | null;
  /** The question to which the answer is "dark", until that answer leaves. Only a dark owner has one. */
  agreedTo: Poll | null;
  /** This node has agreed since the owner's last echo, even if the answer has not left. */
  wasReported: boolean;
};

const NEVER_DARK: Darkness = { kind: 'never' };
const NO_PROMISE: OwnersPromise = { kind: 'none' };

/** A daemon that runs has sent a heartbeat within this time before its machine is dark. */
export function recentMs({ heartbeatMs, detectionMs }: DerivedTimeouts): Millis {
  return 2 * (heartbeatMs + detectionMs);
}

export class PulseVoter extends Part<keyof Node> {
  /** When `sendAnswers` can send an answer that it has held back. */
  nextDeadlineMs: Millis = Infinity;
  private readonly quorum: Quorum;
  private readonly owners = new Map<NodeId, Owner>();

  constructor(node: Node, quorum: Quorum) {
    super(node);
    this.quorum = quorum;
  }

  darknessOf(node: NodeId): Darkness {
    return this.owners.get(node)?.darkness ?? NEVER_DARK;
  }

  /** Nothing that was known about an earlier daemon of the peer holds for a new one. */
  meet(node: NodeId): void {
    this.owners.set(node, {
      darkness: NEVER_DARK,
      promise: NO_PROMISE,
      leastRevision: 0,
      poll: null,
      agreedTo: null,
      wasReported: false,
    });
  }

  forget(node: NodeId): void {
    this.owners.delete(node);
  }

  /** → never */
  stopPinging(node: NodeId): void {
    const owner = this.ownerOf(node);
    owner.darkness = NEVER_DARK;
    owner.agreedTo = null;
  }

  /** Each newer heartbeat replaces the promise, or withdraws it. */
  heard(node: NodeId, pulse: Heartbeat['pulse'], now: Millis): void {
    this.ownerOf(node).promise = pulse ? { kind: 'given', atMs: now, pulse } : NO_PROMISE;
  }

  /** A daemon that hangs or has ended cannot keep its promise. */
  daemonFellSilent(node: NodeId): void {
    this.ownerOf(node).promise = NO_PROMISE;
  }

  echoed(node: NodeId): void {
    this.ownerOf(node).wasReported = false;
  }

  /** → dark */
  beginDarkness(node: NodeId, now: Millis): readonly Effect[] {
    const owner = this.ownerOf(node);
    owner.darkness = { kind: 'dark', sinceMs: now };
    this.judge(owner);
    return [
      { kind: 'dark', node, silentMs: silenceUntilDarkMs(this.node.config.timeouts.detectionMs) },
    ];
  }

  /** dark → ended */
  endDarkness(node: NodeId, now: Millis): void {
    const owner = this.ownerOf(node);
    if (owner.darkness.kind !== 'dark') return;
    owner.darkness = { kind: 'ended', sinceMs: owner.darkness.sinceMs, untilMs: now };
    owner.agreedTo = null;
  }

  polled(poll: Poll): void {
    const owner = this.ownerOf(poll.node);
    owner.poll = poll;
    this.judge(owner);
  }

  /** Ends each step, because any event may have brought an answer or a majority. */
  sendAnswers(now: Millis): readonly Effect[] {
    this.nextDeadlineMs = Infinity;
    const effects: Effect[] = [];
    for (const owner of this.owners.values()) {
      const poll = owner.agreedTo;
      if (poll === null) continue;
      assert(owner.darkness.kind === 'dark', 'an answer has outlasted the darkness');
      const opinionMs = this.hasOpinionFromMs(owner.darkness.sinceMs, now);
      if (opinionMs === null) break;
      if (now < opinionMs) {
        this.nextDeadlineMs = opinionMs;
        break;
      }
      owner.agreedTo = null;
      const reply = { ...poll, kind: 'dark-poll-reply', from: poll.to, to: poll.from } as const;
      effects.push({ kind: 'send', message: reply });
    }
    return effects;
  }

  /**
   * A release is never refused, not even to a daemon that this node does not know. The reply says whether this node
   * has already relied on the promise. `isKnown`: the request comes from the daemon that this node has met last.
   */
  release(request: OfKind<NodeEvent, 'unwatch-pulse'>, isKnown: boolean): readonly Effect[] {
    if (isKnown) {
      const owner = this.ownerOf(request.from);
      owner.leastRevision = Math.max(owner.leastRevision, request.requestId);
    }
    const wasReported = this.owners.get(request.from)?.wasReported ?? false;
    const reply = { ...request, from: request.to, to: request.from, wasReported };
    return [{ kind: 'send', message: { ...reply, kind: 'pulse-unwatched' } }];
  }

  /** Each question is judged once, at the first moment at which its owner is dark. */
  private judge(owner: Owner): void {
    const { poll } = owner;
    if (poll === null || owner.darkness.kind !== 'dark') return;
    owner.poll = null;
    if (poll.terms !== this.quorum.terms || !this.holdsPromiseOf(owner)) return;
    owner.wasReported = true;
    owner.agreedTo = poll;
  }

  /**
   * When this node will have heard a majority for a detection time. Null: it hears none now.
   * One of two servers hears no node after a real power loss. Its majority is the witness, once that has answered in
   * the owner's darkness.
   */
  private hasOpinionFromMs(darkSinceMs: Millis, now: Millis): Millis | null {
    const { config, witness } = this.node;
    const { servers } = this.quorum;
    if (witness.isVoter)
      return witness.contact.answeredMs >= darkSinceMs ? witness.contact.steadyFromMs : null;
    const othersNeeded = Math.floor(servers.length / 2);
    if (othersNeeded === 0) return now;
    const heardEnoughMs = servers
      .filter((node) => node !== config.node)
      .flatMap((node) => {
        const contact = this.quorum.contactWith(node);
        if (contact.kind === 'lost') return [];
        return contact.kind === 'regained' ? contact.atMs + config.timeouts.detectionMs : now;
      });
    return heardEnoughMs.sort((a, b) => a - b)[othersNeeded - 1] ?? null;
  }

  private holdsPromiseOf({ promise, darkness, leastRevision }: Owner): boolean {
    assert(darkness.kind === 'dark', 'only the promise of a dark owner is judged');
    if (promise.kind === 'none') return false;
    const { config, incarnation } = this.node;
    const { watches, revision, terms } = promise.pulse;
    return (
      watches.includes(incarnation) &&
      revision >= leastRevision &&
      terms === this.quorum.terms &&
      promise.atMs >= darkness.sinceMs - recentMs(config.timeouts)
    );
  }

  private ownerOf(node: NodeId): Owner {
    return assertDefined(this.owners.get(node), 'a peer that the voter has met');
  }
}
