/**
 * Draws the conclusions from the pulse. Each node has two roles towards each peer:
 *
 * - As an owner, it voids its lease when it has lost too many voters (`pulse-owner.ts`).
 * - As a voter, it tells the leader that the peer is dark (`pulse-voter.ts`).
 *
 * This part knows the present daemon of each peer, and chooses whom the pulse asks. It gives each event to the roles,
 * unless the event is about a daemon that they do not know.
 *
 * Reference: src/daemon/detector/README.md, "The short wait".
 */
import type { Heartbeat } from '../../detector/heartbeat.ts';
import type { PulsePeer } from '../../detector/pulse.ts';
import { assert, unreachable } from '../../lib/assert.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { votersOf } from '../../raft/configuration.ts';
import { serversAmong } from '../../raft/witness/voter.ts';
import { type Darkness, Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { type Contact, PulseOwner } from './pulse-owner.ts';
import { PulseVoter, recentMs } from './pulse-voter.ts';

type WatchEvent =
  | OfKind<NodeEvent, 'pulse' | 'heartbeat' | 'unwatch-pulse' | 'pulse-unwatched' | 'dark-poll'>
  | OfKind<NodeEvent, 'marked' | 'deadline' | 'witness-answer'>
  | OfKind<Effect, 'admit' | 'node-changed'>
  | OfKind<Effect, 'heartbeat-due'>;

type Hearing =
  | { readonly kind: 'heard'; readonly atMs: Millis }
  /** The detector has given the daemon up, and not because its machine is dark. */
  | { readonly kind: 'silent' };

/** The present daemon of a peer. */
type Daemon = {
  readonly incarnation: number;
  readonly firstHeardMs: Millis;
  /** Of its newest heartbeat. */
  sequence: number;
  hearing: Hearing;
};

export class PulseWatch extends Part<
  'config' | 'incarnation' | 'raft' | 'witness' | 'members' | 'detection' | 'lease' | 'groups'
> {
  /** For the pulse. A voter asks all peers, and any other node asks the voters. */
  asked: readonly PulsePeer[] = [];
  /** The voters without the witness. */
  servers: readonly NodeId[] = [];
  /** Both roles know exactly these peers. Only `meet` and `choosePeers` add or remove one. */
  private readonly daemons = new Map<NodeId, Daemon>();
  private readonly owner: PulseOwner = new PulseOwner(this.node, this);
  private readonly voter: PulseVoter = new PulseVoter(this.node, this);

  step(event: WatchEvent, now: Millis): readonly Effect[] {
    return [...this.take(event, now), ...this.voter.sendAnswers(now)];
  }

  get nextDeadlineMs(): Millis {
    return this.voter.nextDeadlineMs;
  }

  /** This many lost servers leave no majority of them. */
  get tooMany(): number {
    return Math.max(1, Math.ceil(this.servers.length / 2));
  }

  /** Two nodes can rely on each other's pulse only while they have the same terms. */
  get terms(): string {
    return `${this.node.config.timeouts.detectionMs}/${this.servers.length}`;
  }

  get promise(): Pick<Heartbeat, 'pulse'> {
    return this.owner.promise;
  }

  get isCutOff(): boolean {
    return this.owner.isCutOff;
  }

  darknessOf(node: NodeId): Darkness {
    return this.voter.darknessOf(node);
  }

  /** The peer's kernel answers now, whatever its daemon does. */
  answers(node: NodeId): boolean {
    return this.daemons.has(node) && this.owner.answers(node);
  }

  /** For the voter. A daemon that has ended or hangs is no part of a majority, whatever its kernel does. */
  contactWith(node: NodeId): Contact {
    const isHeard = this.daemons.get(node)?.hearing.kind === 'heard';
    return isHeard ? this.owner.contactWith(node) : { kind: 'lost' };
  }

  /** For `status`: the peers that send heartbeats, and whose kernels do not answer. */
  missing(now: Millis): readonly NodeId[] {
    const sinceMs = now - recentMs(this.node.config.timeouts);
    return this.asked.flatMap(({ node }) => {
      const daemon = this.daemons.get(node);
      if (daemon?.hearing.kind !== 'heard' || !this.owner.lacksPulseOf(node)) return [];
      return daemon.firstHeardMs < sinceMs && daemon.hearing.atMs > sinceMs ? node : [];
    });
  }

  private take(event: WatchEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'admit':
        this.choosePeers();
        return [];
      case 'heartbeat':
        this.hear(event.heartbeat, now);
        return [];
      case 'node-changed':
        if (event.state !== 'alive' && !event.isDark) this.daemonFellSilent(event, now);
        return [];
      case 'pulse':
        return this.isPresent(event.node, event.incarnation) ? this.changeLevel(event, now) : [];

      // As an owner.
      case 'heartbeat-due':
        return this.owner.reviewAll(now);
      case 'marked':
        return this.daemons.has(event.node) ? this.owner.marked(event.node, now) : [];
      case 'pulse-unwatched':
        return this.daemons.has(event.from) ? this.released(event, now) : [];

      // As a voter.
      case 'unwatch-pulse':
        return this.voter.release(event, this.isPresent(event.from, event.incarnation));
      case 'dark-poll':
        if (this.daemons.has(event.node)) this.polled(event);
        return [];
      case 'deadline':
      case 'witness-answer':
        return [];
      default:
        return unreachable(event);
    }
  }

  private isPresent(node: NodeId, incarnation: number): boolean {
    return this.daemons.get(node)?.incarnation === incarnation;
  }

  /** Only a peer that the owner watches can be dark. So a firewall that drops ICMP does not look like a death. */
  private changeLevel({ node, level }: OfKind<NodeEvent, 'pulse'>, now: Millis): readonly Effect[] {
    const effects = this.owner.changeLevel(node, level, now);
    if (level === 'answers') this.voter.echoed(node);
    if (level === 'dark' && this.owner.hasLost(node))
      return [...effects, ...this.voter.beginDarkness(node, now)];
    this.voter.endDarkness(node, now);
    return effects;
  }

  /** The release ends the watch, and the darkness with it. */
  private released(reply: OfKind<NodeEvent, 'pulse-unwatched'>, now: Millis): readonly Effect[] {
    const effects = this.owner.released(reply, now);
    if (!this.owner.hasLost(reply.from)) this.voter.endDarkness(reply.from, now);
    return effects;
  }

  private polled(poll: OfKind<NodeEvent, 'dark-poll'>): void {
    // Each step that ends a loss also ends the darkness: `changeLevel`, `released`, `meet` and `choosePeers`.
    const isDark = this.voter.darknessOf(poll.node).kind === 'dark';
    assert(!isDark || this.owner.hasLost(poll.node), 'a dark peer is not lost');
    this.voter.polled(poll);
  }

  private hear({ from, incarnation, sequence, pulse }: Heartbeat, now: Millis): void {
    if (incarnation !== this.node.detection.incarnationOf(from)) return;
    const daemon = this.daemons.get(from);
    if (daemon?.incarnation !== incarnation) {
      this.meet({ from, incarnation, sequence }, now);
      this.voter.heard(from, pulse, now);
      this.choosePeers();
    } else if (sequence > daemon.sequence) {
      daemon.sequence = sequence;
      daemon.hearing = { kind: 'heard', atMs: now };
      this.owner.heard(from);
      this.voter.heard(from, pulse, now);
    }
  }

  private meet(first: Pick<Heartbeat, 'from' | 'incarnation' | 'sequence'>, now: Millis): void {
    const { from, incarnation, sequence } = first;
    const hearing = { kind: 'heard', atMs: now } as const;
    this.daemons.set(from, { incarnation, firstHeardMs: now, sequence, hearing });
    this.owner.meet(from, incarnation, now);
    this.voter.meet(from);
  }

  private daemonFellSilent({ node, proof }: OfKind<Effect, 'node-changed'>, now: Millis): void {
    const daemon = this.daemons.get(node);
    if (daemon === undefined) return;
    daemon.hearing = { kind: 'silent' };
    this.voter.daemonFellSilent(node);
    if (proof) this.owner.refused(node, now);
  }

  private choosePeers(): void {
    const { config, members, raft } = this.node;
    this.servers = serversAmong(votersOf(raft.membership().configuration));
    const isServer = this.servers.includes(config.node);
    this.asked = members.all.flatMap(({ node, addresses }) => {
      const daemon = this.daemons.get(node);
      if (daemon === undefined || !(isServer || this.servers.includes(node))) return [];
      return { node, incarnation: daemon.incarnation, addresses: Object.values(addresses) };
    });
    for (const node of this.daemons.keys()) {
      if (!members.peers.includes(node)) {
        this.daemons.delete(node);
        this.owner.forget(node);
        this.voter.forget(node);
      } else if (!this.asked.some((peer) => peer.node === node)) {
        this.owner.stopPinging(node);
        this.voter.stopPinging(node);
      }
    }
  }
}
