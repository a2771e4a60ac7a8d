/**
 * Keeps a node out of Raft if it has lost writes. Its disk was rolled back, or a copy of it ran elsewhere.
 * Such a node could vote twice, or elect a leader that lacks a committed entry (Raft §5.1).
 *
 * Each daemon signs a *watermark*: its incarnation, and how far its log is durable. Heartbeats spread the watermarks,
 * and every node stores the newest one of each member. An honest log never falls behind an earlier watermark.
 * So a daemon that is shown a watermark beyond its own log ends, and does not start again.
 *
 * Only a node's own signature condemns it, so a faulty peer cannot. `members/io/watermark-signer.ts` signs and
 * verifies, because the key must not reach a trace.
 *
 * It cannot know what no reachable peer knows. See src/daemon/members/README.md, "Faulty members".
 */
import type { LogWatermark } from '../../detector/heartbeat.ts';
import { problem } from '../../lib/error.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { Persist, RaftMessage } from '../../raft/types.ts';
import { type Context, Part } from '../context.ts';
import type { Output } from '../effects.ts';
import { type Effect, log } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type Node = Context<'config' | 'incarnation' | 'members'>;

/** `found`: the stored watermarks of the peers. */
export type StoredWatermarks = { readonly peerId: string; readonly found: readonly LogWatermark[] };

/** `index`: the last entry of this term, or 0. Older entries do not count, since a leader may truncate them. */
export type Place = Pick<LogWatermark, 'term' | 'index'>;

/** The place of a log after a write. Without `before`, the place of a whole log. */
export function placeAfter(
  { hardState, entries, snapshot }: Omit<Persist, 'mark'>,
  before: Place = { term: 0, index: 0 },
): Place {
  const term = hardState?.term ?? before.term;
  const last = entries.at(-1) ?? snapshot?.meta;
  const place = { term, index: last?.term === term ? last.index : 0 };
  return isBeyond(place, before) ? place : before;
}

export function isBeyond(first: Place, other: Place): boolean {
  return first.term === other.term ? first.index > other.index : first.term > other.term;
}

/** News travels in the heartbeats of two intervals. Every 32nd heartbeat repeats it. */
const NEWS_INTERVALS = 2;
const REPEAT_EVERY = 32;
const ELECTING: readonly RaftMessage['kind'][] = [
  'pre-vote',
  'pre-vote-reply',
  'vote',
  'vote-reply',
  'timeout-now',
];

export class RollbackGuard extends Part<keyof Node> {
  private readonly peerId: string;
  /** Of the peers, by peer id. A replaced member has a new key, and so begins without a watermark. */
  private readonly watermarks: Map<string, LogWatermark>;
  /** The places of the log: as this daemon found it, as it is durable now, and after each write that is under way. */
  private readonly began: Place;
  private place: Place;
  private writes: readonly { readonly batch: number; readonly place: Place }[] = [];
  private state: 'unchecked' | 'checked' | 'condemned' = 'unchecked';
  /** Peers that have shown their watermarks, or that run no daemon. */
  private readonly answered = new Set<NodeId>();
  /** The first peer that answers may have been away too. So the others get one lease to speak, up to this time. */
  private votesFromMs: Millis = Infinity;
  private newsUntilMs: Millis = -Infinity;
  /** Incarnations of peers: the one that was heard last, and the last one that had lost writes. */
  private readonly heard = new Map<NodeId, number>();
  private readonly outdated = new Map<NodeId, number>();

  constructor(node: Node, { peerId, found }: StoredWatermarks, began: Place) {
    super(node);
    this.peerId = peerId;
    this.watermarks = new Map(found.map((watermark) => [watermark.peerId, watermark]));
    this.began = began;
    this.place = began;
  }

  /** It sees each event before any other part. */
  step(event: NodeEvent | OfKind<Effect, 'persist'>, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'persist': {
        const place = placeAfter(event.batch, this.writes.at(-1)?.place ?? this.place);
        this.writes = [...this.writes, { batch: event.batch.mark, place }];
        break;
      }
      case 'durable':
        this.place = this.writes.findLast(({ batch }) => batch <= event.mark)?.place ?? this.place;
        this.writes = this.writes.filter(({ batch }) => batch > event.mark);
        this.spread(now);
        break;
      case 'link':
        if (event.state === 'open') this.spread(now);
        if (event.state === 'refused') this.answered.add(event.node);
        break;
      case 'heartbeat': {
        const { from, incarnation, watermarks } = event.heartbeat;
        this.heard.set(from, incarnation);
        return watermarks === undefined || this.state === 'condemned'
          ? []
          : this.compare(from, watermarks, now);
      }
      case 'message':
        if (this.state !== 'checked' || !ELECTING.includes(event.message.kind)) break;
        if (this.node.members.peers.every((peer) => this.answered.has(peer)))
          this.votesFromMs = -Infinity;
    }
    return [];
  }

  /** Whether the other parts may get this event. */
  admits(event: NodeEvent, now: Millis): boolean {
    // A copy must not look like a restart of the original.
    if (event.kind === 'heartbeat') return !this.isOutdated(event.heartbeat.from);
    if (event.kind !== 'message') return this.state !== 'condemned' || !('from' in event);
    const mayVote = now >= this.votesFromMs;
    return this.state === 'checked' && (mayVote || !ELECTING.includes(event.message.kind));
  }

  /**
   * Whether this output may leave. An outdated daemon needs no peer to lead if the witness votes for it,
   * or if it is the only voter in its old log. It would then commit other entries than the cluster has.
   */
  permits(output: Output): boolean {
    if (output.kind === 'send-raft')
      return this.state === 'checked' || output.message.kind === 'pre-vote';
    return (
      this.state !== 'condemned' || (output.kind !== 'persist' && output.kind !== 'ask-witness')
    );
  }

  /** Adds the watermarks if they are due. */
  withWatermarks(output: OfKind<Output, 'send-heartbeat'>): Output {
    const { sentMs, sequence, incarnation } = output.heartbeat;
    const hasNews = this.state !== 'checked' || sentMs <= this.newsUntilMs;
    if (!hasNews && sequence % REPEAT_EVERY !== 0) return output;
    const ownWatermark = { peerId: this.peerId, incarnation, began: this.began, ...this.place };
    return {
      ...output,
      ownWatermark,
      heartbeat: { ...output.heartbeat, watermarks: this.ofMembers },
    };
  }

  /** Whether the daemon of this peer that was heard last had lost writes. */
  isOutdated(node: NodeId): boolean {
    return this.outdated.has(node) && this.outdated.get(node) === this.heard.get(node);
  }

  private compare(
    from: NodeId,
    watermarks: readonly LogWatermark[],
    now: Millis,
  ): readonly Effect[] {
    const own = watermarks.find(({ peerId }) => peerId === this.peerId);
    if (own !== undefined && this.provesLoss(own)) {
      this.state = 'condemned';
      const detail = `${from} knows that this member had reached term ${own.term}, entry ${own.index}`;
      return [{ kind: 'outdated', detail }];
    }
    const effects = this.node.members.all.flatMap((member) => {
      const watermark = watermarks.find(({ peerId }) => peerId === member.peerId);
      if (watermark === undefined || watermark === own) return [];
      return [
        ...this.learn(watermark),
        ...(member.node === from ? this.judge(from, watermark, now) : []),
      ];
    });
    if (this.isOutdated(from)) return effects;
    this.state = 'checked';
    this.answered.add(from);
    this.votesFromMs = Math.min(this.votesFromMs, now + this.node.config.timeouts.leaseMs);
    return effects;
  }

  /** A snapshot of a running machine puts the memory back too, and keeps the incarnation. */
  private provesLoss(watermark: LogWatermark): boolean {
    return isBeyond(
      watermark,
      watermark.incarnation === this.node.incarnation ? this.place : this.began,
    );
  }

  private learn(watermark: LogWatermark): readonly Effect[] {
    const known = this.watermarks.get(watermark.peerId);
    // The proof of a loss stays, even if other peers have let that daemon go on.
    if (known !== undefined && (!isBeyond(watermark, known) || beganBehind(watermark, known)))
      return [];
    this.watermarks.set(watermark.peerId, watermark);
    return [{ kind: 'save-watermarks', watermarks: this.ofMembers }];
  }

  private judge(node: NodeId, watermark: LogWatermark, now: Millis): readonly Effect[] {
    if (!beganBehind(watermark, this.watermarks.get(watermark.peerId) ?? watermark)) return [];
    this.spread(now);
    if (this.outdated.get(node) === watermark.incarnation) return [];
    this.outdated.set(node, watermark.incarnation);
    return [log('error', `node ${node} has lost writes`, problem('DATA_OUTDATED'))];
  }

  private get ofMembers(): readonly LogWatermark[] {
    return this.node.members.all.flatMap(({ peerId }) => this.watermarks.get(peerId) ?? []);
  }

  private spread(now: Millis): void {
    this.newsUntilMs = now + NEWS_INTERVALS * this.node.config.timeouts.heartbeatMs;
  }
}

function beganBehind(watermark: LogWatermark, other: LogWatermark): boolean {
  return watermark.incarnation !== other.incarnation && isBeyond(other, watermark.began);
}
