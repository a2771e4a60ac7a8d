/**
 * The owner's side of the pulse: it counts the voters that it has lost, and says when its lease is void.
 *
 * An owner *watches* each peer whose kernel answers. Its heartbeats promise to void its lease when it has lost half
 * of the voting servers that it watches. Only the peer's daemon can release it from that promise. So two daemons that
 * still reach each other, as behind a firewall that drops ICMP, go on without a pulse.
 *
 * Every node plays this role, whether or not it owns a group now. `pulse-voter.ts` relies on the promise.
 *
 * Reference: src/daemon/detector/README.md, "The short wait", rule 1.
 */
import type { Heartbeat } from '../../detector/heartbeat.ts';
import type { PulseLevel } from '../../detector/pulse.ts';
import type { OldestRequest } from '../../lease/node-lease.ts';
import { assert, assertDefined, unreachable } from '../../lib/assert.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { type Context, type NodeContext, Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type Node = Context<'config' | 'incarnation' | 'raft' | 'witness' | 'lease' | 'groups'>;
type Quorum = Pick<NodeContext['pulse'], 'servers' | 'tooMany' | 'terms'>;

/** The silence of such a peer costs no lease. */
type Unwatched =
  /** The watch begins as soon as the peer's kernel answers. */
  | { readonly kind: 'unwatched' }
  /** Its pulse has failed while it was not watched, as under a rate limit. */
  | { readonly kind: 'unsteady' }
  /** It was unsteady and answers again. The watch begins if it is not lost before `untilMs`. */
  | { readonly kind: 'on-probation'; readonly untilMs: Millis };

type Watched =
  /** Its kernel answers. If it is a server, the heartbeats carry the promise to it. */
  | { readonly kind: 'promised' }
  /** Its kernel has missed a ping. Earlier promises bind this node until the peer confirms `revision`. */
  | { readonly kind: 'withdrawn'; readonly revision: number };

export type Contact =
  | { readonly kind: 'never-lost' }
  | { readonly kind: 'lost' }
  /** The last loss ended at `atMs`. It still counts against a lease that was requested by then. */
  | { readonly kind: 'regained'; readonly atMs: Millis };

type Daemon =
  | { readonly kind: 'running' }
  /** Its host refuses connections, and no heartbeat has come since. */
  | { readonly kind: 'refusing'; readonly sinceMs: Millis };

/** One daemon of a peer. `assertConsistent` says how the fields depend on each other. */
type Peer = {
  readonly incarnation: number;
  level: PulseLevel;
  watch: Unwatched | Watched;
  contact: Contact;
  daemon: Daemon;
};

const ALONE: readonly Effect[] = [{ kind: 'alone' }];
const RUNNING: Daemon = { kind: 'running' };
/** Against this, only the present losses count. */
const NO_REQUEST: OldestRequest = { kind: 'none' };

export class PulseOwner extends Part<keyof Node> {
  private readonly quorum: Quorum;
  private readonly peers = new Map<NodeId, Peer>();
  /** Grows with each withdrawal, so that a release covers the earlier promises and no later one. */
  private revision = 0;

  constructor(node: Node, quorum: Quorum) {
    super(node);
    this.quorum = quorum;
  }

  /** The field of a heartbeat. An extension outlasts silence, and a new daemon does not know all its mounts yet. */
  get promise(): Pick<Heartbeat, 'pulse'> {
    const { servers, terms } = this.quorum;
    const watches = [...this.peers]
      .filter(([node, { watch }]) => watch.kind === 'promised' && servers.includes(node))
      .map(([, { incarnation }]) => incarnation);
    const { lease, groups } = this.node;
    if (watches.length === 0 || this.isExempt || lease.isExtended || !groups.isCaughtUp) return {};
    return { pulse: { terms, revision: this.revision, watches } };
  }

  /** This node must not ask for a lease. A leader may, if it can get its quorum from the witness. */
  get isCutOff(): boolean {
    const { raft, witness } = this.node;
    return this.hasLostMajority(NO_REQUEST) && !(witness.isVoter && raft.role === 'leader');
  }

  /** The peer is watched, and this node has lost it. */
  hasLost(node: NodeId): boolean {
    return this.peers.get(node)?.contact.kind === 'lost';
  }

  contactWith(node: NodeId): Contact {
    return this.peerOf(node).contact;
  }

  answers(node: NodeId): boolean {
    return this.peerOf(node).level === 'answers';
  }

  /** The peer's kernel does not answer, and this node goes on without it. */
  lacksPulseOf(node: NodeId): boolean {
    const { watch, level } = this.peerOf(node);
    return !isWatched(watch) && (level === 'lost' || level === 'dark');
  }

  /** A new daemon of the peer holds no promise. The loss of its predecessor ends now, but is not forgotten. */
  meet(node: NodeId, incarnation: number, now: Millis): void {
    const earlier = this.peers.get(node)?.contact ?? { kind: 'never-lost' };
    this.peers.set(node, {
      incarnation,
      level: 'lost',
      watch: { kind: 'unwatched' },
      contact: regained(earlier, now),
      daemon: RUNNING,
    });
  }

  forget(node: NodeId): void {
    this.peers.delete(node);
  }

  /** promised | withdrawn → unwatched: neither this node nor the peer votes, so they do not ping each other. */
  stopPinging(node: NodeId): void {
    const peer = this.peerOf(node);
    peer.level = 'lost';
    peer.contact = { kind: 'never-lost' };
    if (isWatched(peer.watch)) peer.watch = { kind: 'unwatched' };
  }

  heard(node: NodeId): void {
    this.peerOf(node).daemon = RUNNING;
  }

  refused(node: NodeId, now: Millis): void {
    this.peerOf(node).daemon = { kind: 'refusing', sinceMs: now };
  }

  changeLevel(node: NodeId, level: PulseLevel, now: Millis): readonly Effect[] {
    const peer = this.peerOf(node);
    peer.level = level;
    const effects = isWatched(peer.watch)
      ? this.followWatched(node, peer, now)
      : this.followUnwatched(peer, peer.watch, now);
    assertConsistent(peer);
    return effects;
  }

  /** The peer has found this node dark, while this node missed nothing. That is a loss which has just ended. */
  marked(node: NodeId, now: Millis): readonly Effect[] {
    const peer = this.peerOf(node);
    if (peer.contact.kind !== 'lost') peer.contact = { kind: 'regained', atMs: now };
    // One mark suffices, because the daemons of the other voters may no longer run.
    return this.quorum.servers.includes(node) && !this.isExempt ? ALONE : [];
  }

  /** withdrawn → unwatched. A release of an earlier request does not cover the promises that followed it. */
  released(reply: OfKind<NodeEvent, 'pulse-unwatched'>, now: Millis): readonly Effect[] {
    const peer = this.peerOf(reply.from);
    const isOwn = reply.incarnation === this.node.incarnation;
    if (!isOwn || peer.watch.kind !== 'withdrawn' || peer.watch.revision !== reply.requestId)
      return [];
    // The peer has already relied on the promise, so this node must keep it.
    const effects = reply.wasReported ? [...this.lose(peer)] : [];
    if (peer.contact.kind === 'lost') effects.push({ kind: 'peer-reached', wasLost: true });
    peer.watch = { kind: 'unwatched' };
    peer.contact = regained(peer.contact, now);
    return effects;
  }

  /** At each heartbeat: repeats the open requests for a release, and begins or ends the watches that are due. */
  reviewAll(now: Millis): readonly Effect[] {
    return [...this.peers].flatMap(([node, peer]) => {
      assertConsistent(peer);
      const { watch } = peer;
      if (watch.kind === 'withdrawn') return this.askForRelease(node, watch.revision);
      return this.review(peer, now);
    });
  }

  /** promised → withdrawn → promised */
  private followWatched(node: NodeId, peer: Peer, now: Millis): readonly Effect[] {
    if (peer.level === 'answers') return beginPromise(peer, now);
    const effects: Effect[] = [];
    if (peer.watch.kind === 'promised') {
      const revision = ++this.revision;
      peer.watch = { kind: 'withdrawn', revision };
      effects.push(...this.askForRelease(node, revision), { kind: 'pulse-late', node });
    }
    if (peer.level !== 'late') effects.push(...this.lose(peer));
    return effects;
  }

  /** Any unwatched state → unsteady → on-probation. A single late ping changes nothing. */
  private followUnwatched(peer: Peer, watch: Unwatched, now: Millis): readonly Effect[] {
    if (peer.level === 'lost' || peer.level === 'dark') peer.watch = { kind: 'unsteady' };
    if (peer.level === 'answers' && watch.kind !== 'unwatched') {
      const endMs = now + this.node.config.timeouts.heartbeatMs;
      const untilMs = watch.kind === 'on-probation' ? Math.min(watch.untilMs, endMs) : endMs;
      peer.watch = { kind: 'on-probation', untilMs };
    }
    return this.review(peer, now);
  }

  /**
   * unwatched | on-probation → promised, and promised → unwatched. A daemon that has ended holds no promise.
   * A firewall can refuse connections too, so the peer's kernel must answer on for a detection time.
   */
  private review(peer: Peer, now: Millis): readonly Effect[] {
    const { level, watch, daemon } = peer;
    if (level !== 'answers') return [];
    const { detectionMs } = this.node.config.timeouts;
    if (daemon.kind === 'refusing' && now >= daemon.sinceMs + detectionMs) {
      if (watch.kind === 'promised') peer.watch = { kind: 'unwatched' };
      return [];
    }
    const hasPassedProbation = watch.kind === 'on-probation' && now >= watch.untilMs;
    return watch.kind === 'unwatched' || hasPassedProbation ? beginPromise(peer, now) : [];
  }

  /** The voters find this node dark at different moments. So each loss since the request of the lease counts. */
  private lose(peer: Peer): readonly Effect[] {
    assert(peer.watch.kind === 'withdrawn', 'a promise is withdrawn before its peer is lost');
    if (peer.contact.kind === 'lost') return [];
    peer.contact = { kind: 'lost' };
    return this.hasLostMajority(this.node.lease.oldestRequest) ? ALONE : [];
  }

  private hasLostMajority(since: OldestRequest): boolean {
    const lost = this.quorum.servers.filter((node) => {
      const peer = this.peers.get(node);
      return peer !== undefined && wasLostSince(peer.contact, since);
    });
    return !this.isExempt && lost.length >= this.quorum.tooMany;
  }

  /** One server and the witness are a majority, but a third node cannot ask the witness. */
  private get isExempt(): boolean {
    return this.node.witness.isVoter && !this.quorum.servers.includes(this.node.config.node);
  }

  private askForRelease(to: NodeId, revision: number): readonly Effect[] {
    const { config, incarnation } = this.node;
    const head = { from: config.node, to, incarnation, requestId: revision };
    return [{ kind: 'send', message: { kind: 'unwatch-pulse', ...head } }];
  }

  private peerOf(node: NodeId): Peer {
    return assertDefined(this.peers.get(node), 'a peer that the owner has met');
  }
}

function isWatched(watch: Unwatched | Watched): watch is Watched {
  return watch.kind === 'promised' || watch.kind === 'withdrawn';
}

/** → promised */
function beginPromise(peer: Peer, now: Millis): readonly Effect[] {
  const wasLost = peer.contact.kind === 'lost';
  peer.watch = { kind: 'promised' };
  peer.contact = regained(peer.contact, now);
  return [{ kind: 'peer-reached', wasLost }];
}

/** lost → regained */
function regained(contact: Contact, now: Millis): Contact {
  return contact.kind === 'lost' ? { kind: 'regained', atMs: now } : contact;
}

function wasLostSince(contact: Contact, request: OldestRequest): boolean {
  if (contact.kind !== 'regained') return contact.kind === 'lost';
  switch (request.kind) {
    case 'none':
      return false;
    case 'inherited':
      return true;
    case 'made':
      return contact.atMs >= request.atMs;
    default:
      return unreachable(request);
  }
}

/** These hold after any sequence of levels, because each change of `level` sets `watch` and `contact` from it. */
function assertConsistent({ level, watch, contact }: Peer): void {
  if (watch.kind === 'promised') assert(level === 'answers', 'a promise to a silent peer');
  if (watch.kind === 'withdrawn') assert(level !== 'answers', 'a withdrawal although it answers');
  else assert(contact.kind !== 'lost', 'a lost peer without a withdrawn promise');
  if (isWatched(watch) && (level === 'lost' || level === 'dark'))
    assert(contact.kind === 'lost', 'the loss of a watched peer is not counted');
}
