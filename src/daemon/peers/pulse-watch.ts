/**
 * Draws the conclusions from the pulse, as an owner and as a voter.
 *
 * An owner *watches* each peer whose kernel answers. Its heartbeats promise to void its lease when it has lost half
 * of the voting servers that it watches. Only the peer's daemon can release it from that promise. So two daemons that
 * still reach each other, as behind a firewall that drops ICMP, go on without a pulse.
 *
 * A voter tells the leader that an owner is dark only while it holds that owner's promise.
 *
 * Reference: src/README.md, "The short wait".
 */
import type { Heartbeat } from '../../detector/heartbeat.ts';
import type { PulseLevel, PulsePeer } from '../../detector/pulse.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { votersOf } from '../../raft/configuration.ts';
import { serversAmong } from '../../raft/witness/voter.ts';
import { Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type WatchEvent =
  | OfKind<NodeEvent, 'pulse' | 'heartbeat' | 'unwatch-pulse' | 'pulse-unwatched' | 'dark-poll'>
  | OfKind<NodeEvent, 'marked'>
  | OfKind<Effect, 'admit' | 'node-changed'>
  | OfKind<Effect, 'heartbeat-due'>;

/** One daemon of a peer. */
type Peer = {
  readonly incarnation: number;
  readonly firstHeardMs: Millis;
  level: PulseLevel;
  isWatched: boolean;
  /** Its pulse has failed while it was not watched, as under a rate limit. So it must first answer until then. */
  steadyMs: Millis;
  /** Since when its host refuses connections. Infinity: it has sent a heartbeat since. */
  endedMs: Millis;
  /** The revision with which this node has last asked for its release. */
  askedRevision: number;
  /** Until when it was lost. Infinity: it still is. */
  lostUntilMs: Millis;
  /** The last time in which it was dark. `untilMs` is Infinity until its next packet, or until the release. */
  dark: { readonly sinceMs: Millis; readonly untilMs: Millis } | null;
  /** Its newest heartbeat. */
  heard: { readonly atMs: Millis; readonly sequence: number; readonly pulse?: Heartbeat['pulse'] };
  /** This node has released it from the promises before this revision. */
  leastRevision: number;
  /** The leader's question about it, until the answer is yes. */
  poll: OfKind<NodeEvent, 'dark-poll'> | null;
  /** This node has answered yes since the peer's last echo. */
  wasReported: boolean;
};

const ALONE: readonly Effect[] = [{ kind: 'alone' }];
const NEW = { wasReported: false, steadyMs: 0, endedMs: Infinity };

export class PulseWatch extends Part<
  'config' | 'incarnation' | 'raft' | 'witness' | 'members' | 'detection' | 'lease' | 'groups'
> {
  /** For the pulse. A voter asks all peers, and any other node asks the voters. */
  asked: readonly PulsePeer[] = [];
  /** The voters without the witness. */
  servers: readonly NodeId[] = [];
  private readonly peers = new Map<NodeId, Peer>();
  private revision = 0;

  step(event: WatchEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'admit':
        this.choosePeers();
        return [];
      case 'heartbeat':
        this.hear(event.heartbeat, now);
        return [];
      case 'heartbeat-due':
        return [...this.peers].flatMap(([node, peer]) => [
          ...this.askForRelease(node, peer),
          ...this.review(peer, now),
        ]);
      case 'unwatch-pulse': {
        const peer = this.peers.get(event.from);
        if (peer?.incarnation === event.incarnation)
          peer.leastRevision = Math.max(peer.leastRevision, event.requestId);
        const reply = {
          ...event,
          from: event.to,
          to: event.from,
          wasReported: !!peer?.wasReported,
        };
        return [{ kind: 'send', message: { ...reply, kind: 'pulse-unwatched' } }];
      }
      case 'pulse-unwatched': {
        const peer = this.peers.get(event.from);
        const isOwn = event.incarnation === this.node.incarnation;
        if (!isOwn || peer?.askedRevision !== event.requestId) return [];
        if (peer.level === 'answers' || !peer.isWatched) return [];
        return [...(event.wasReported ? this.lose(peer) : []), ...this.watch(peer, false, now)];
      }
      default: {
        const peer = this.peers.get(event.node);
        return peer === undefined ? [] : [...this.follow(peer, event, now), ...this.answer(peer)];
      }
    }
  }

  /** So many lost servers leave no majority of them. */
  get tooMany(): number {
    return Math.max(1, Math.ceil(this.servers.length / 2));
  }

  /** Two nodes can rely on each other's pulse only while they have the same terms. */
  get terms(): string {
    return `${this.node.config.timeouts.detectionMs}/${this.servers.length}`;
  }

  /** The field of a heartbeat. An extension outlasts silence, and a new daemon does not know all its mounts yet. */
  get promise(): Pick<Heartbeat, 'pulse'> {
    const answering = [...this.peers].filter(([node, { level, isWatched }]) => {
      return isWatched && level === 'answers' && this.servers.includes(node);
    });
    const { lease, groups } = this.node;
    if (answering.length === 0 || this.isExempt || lease.isExtended || !groups.isCaughtUp)
      return {};
    const watches = answering.map(([, { incarnation }]) => incarnation);
    return { pulse: { terms: this.terms, revision: this.revision, watches } };
  }

  /** This node must not ask for a lease. A leader may, if it can get its quorum from the witness. */
  get isCutOff(): boolean {
    const { raft, witness } = this.node;
    return this.hasLostMajority(Infinity) && !(witness.isVoter && raft.role === 'leader');
  }

  /** Null: the present daemon of that node was never dark. */
  darknessOf(node: NodeId): Peer['dark'] {
    return this.peers.get(node)?.dark ?? null;
  }

  /** For `status`: the peers that send heartbeats, and whose kernels do not answer. */
  missing(now: Millis): readonly NodeId[] {
    const recentMs = now - this.recentMs;
    return this.asked.flatMap(({ node }) => {
      const peer = this.peers.get(node);
      const isMissing = peer?.isWatched === false && ['lost', 'dark'].includes(peer.level);
      return isMissing && peer.firstHeardMs < recentMs && peer.heard.atMs > recentMs ? node : [];
    });
  }

  /** A daemon that runs has sent a heartbeat within this time before its machine is dark. */
  private get recentMs(): Millis {
    const { heartbeatMs, detectionMs } = this.node.config.timeouts;
    return 2 * (heartbeatMs + detectionMs);
  }

  private follow(
    peer: Peer,
    event: OfKind<WatchEvent, 'pulse' | 'marked' | 'node-changed' | 'dark-poll'>,
    now: Millis,
  ): readonly Effect[] {
    if (event.kind === 'pulse')
      return event.incarnation === peer.incarnation ? this.changeLevel(peer, event, now) : [];
    if (event.kind === 'marked') {
      // One mark suffices, because the daemons of the other voters may no longer run.
      peer.lostUntilMs = Math.max(peer.lostUntilMs, now);
      return this.servers.includes(event.node) && !this.isExempt ? ALONE : [];
    }
    if (event.kind === 'dark-poll') peer.poll = event;
    else if (event.state !== 'alive' && !event.isDark) {
      peer.heard = { atMs: -Infinity, sequence: peer.heard.sequence };
      if (event.proof) peer.endedMs = now;
    }
    return [];
  }

  /** A daemon that has ended holds no promise. A firewall can refuse connections too, so its kernel must answer on. */
  private review(peer: Peer, now: Millis): Effect[] {
    const hasEnded = now >= peer.endedMs + this.node.config.timeouts.detectionMs;
    const isWanted = !hasEnded && now >= peer.steadyMs;
    if (peer.level !== 'answers' || isWanted === peer.isWatched) return [];
    return this.watch(peer, isWanted, now);
  }

  private changeLevel(peer: Peer, event: OfKind<NodeEvent, 'pulse'>, now: Millis): Effect[] {
    const { node, level } = event;
    const hasAnswered = peer.level === 'answers';
    peer.level = level;
    peer.wasReported &&= level !== 'answers';
    if (!peer.isWatched) {
      const { heartbeatMs } = this.node.config.timeouts;
      if (level === 'answers') peer.steadyMs = Math.min(peer.steadyMs, now + heartbeatMs);
      else if (level !== 'late') peer.steadyMs = Infinity;
      return this.review(peer, now);
    }
    if (level === 'answers') return this.watch(peer, true, now);
    const effects: Effect[] = [];
    if (hasAnswered) {
      peer.askedRevision = ++this.revision;
      effects.push(...this.askForRelease(node, peer), { kind: 'pulse-late', node });
    }
    if (level !== 'late') effects.push(...this.lose(peer));
    if (level !== 'dark') endDarkness(peer, now);
    else {
      peer.dark = { sinceMs: now, untilMs: Infinity };
      effects.push({ kind: 'dark', node, silentMs: this.node.config.timeouts.detectionMs });
    }
    return effects;
  }

  /** The voters find this node dark at different moments. So each loss since the request of the lease counts. */
  private lose(peer: Peer): readonly Effect[] {
    if (peer.lostUntilMs === Infinity) return [];
    peer.lostUntilMs = Infinity;
    return this.hasLostMajority(this.node.lease.askedMs) ? ALONE : [];
  }

  /** One server and the witness are a majority, but a third node cannot ask the witness. */
  private get isExempt(): boolean {
    return this.node.witness.isVoter && !this.servers.includes(this.node.config.node);
  }

  private hasLostMajority(sinceMs: Millis): boolean {
    const isLost = (node: NodeId) => {
      const untilMs = this.peers.get(node)?.lostUntilMs ?? -Infinity;
      return untilMs > -Infinity && untilMs >= sinceMs;
    };
    return !this.isExempt && this.servers.filter(isLost).length >= this.tooMany;
  }

  private watch(peer: Peer, isWatched: boolean, now: Millis): Effect[] {
    const wasLost = peer.lostUntilMs === Infinity;
    peer.isWatched = isWatched;
    peer.lostUntilMs = Math.min(peer.lostUntilMs, now);
    endDarkness(peer, now);
    return isWatched || wasLost ? [{ kind: 'peer-reached', wasLost }] : [];
  }

  private askForRelease(to: NodeId, { isWatched, level, askedRevision }: Peer): Effect[] {
    if (!isWatched || level === 'answers') return [];
    const { config, incarnation } = this.node;
    const head = { from: config.node, to, incarnation, requestId: askedRevision };
    return [{ kind: 'send', message: { kind: 'unwatch-pulse', ...head } }];
  }

  private answer(peer: Peer): Effect[] {
    const { poll, dark, heard, leastRevision } = peer;
    if (poll === null || dark?.untilMs !== Infinity) return [];
    peer.poll = null;
    const isPromised =
      heard.pulse?.watches.includes(this.node.incarnation) === true &&
      heard.pulse.revision >= leastRevision &&
      heard.atMs >= dark.sinceMs - this.recentMs &&
      [heard.pulse.terms, poll.terms].every((terms) => terms === this.terms);
    const reply = { ...poll, kind: 'dark-poll-reply', from: poll.to, to: poll.from } as const;
    peer.wasReported ||= isPromised;
    return isPromised ? [{ kind: 'send', message: reply }] : [];
  }

  private hear({ from, incarnation, sequence, pulse }: Heartbeat, now: Millis): void {
    if (incarnation !== this.node.detection.incarnationOf(from)) return;
    const known = this.peers.get(from);
    const heard = { atMs: now, sequence, ...(pulse && { pulse }) };
    if (known?.incarnation === incarnation) {
      if (sequence > known.heard.sequence) Object.assign(known, { heard, endedMs: Infinity });
      return;
    }
    const lostUntilMs = Math.min(known?.lostUntilMs ?? -Infinity, now);
    const unknown = { level: 'lost', isWatched: false, dark: null, poll: null } as const;
    const first = { incarnation, firstHeardMs: now, askedRevision: 0, leastRevision: 0 };
    this.peers.set(from, { ...unknown, ...first, heard, lostUntilMs, ...NEW });
    this.choosePeers();
  }

  private choosePeers(): void {
    const { config, members, raft } = this.node;
    this.servers = serversAmong(votersOf(raft.membership().configuration));
    this.asked = members.all.flatMap(({ node, addresses }) => {
      const peer = this.peers.get(node);
      if (!peer || ![node, config.node].some((one) => this.servers.includes(one))) return [];
      return { node, incarnation: peer.incarnation, addresses: Object.values(addresses) };
    });
    for (const [node, peer] of this.peers) {
      if (!members.peers.includes(node)) this.peers.delete(node);
      else if (!this.asked.some((one) => one.node === node))
        Object.assign(peer, {
          level: 'lost',
          isWatched: false,
          lostUntilMs: -Infinity,
          dark: null,
        });
    }
  }
}

function endDarkness(peer: Peer, now: Millis): void {
  if (peer.dark?.untilMs === Infinity) peer.dark = { ...peer.dark, untilMs: now };
}
