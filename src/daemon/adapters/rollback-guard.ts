/**
 * Keeps a node out of Raft if it has lost writes. Its disk was put back, or a copy of it ran elsewhere.
 * Such a node could vote twice, or elect a leader that lacks a committed entry (Raft §5.1).
 *
 * Each daemon signs a *mark*: its incarnation, and how far its log is durable. Heartbeats spread the marks,
 * and every node stores the newest one of each member. An honest log never falls behind an earlier mark.
 * So a daemon that is shown a mark beyond its own log ends, and does not start again.
 *
 * Only a node's own signature condemns it, so a faulty peer cannot. The guard stands between the mesh and
 * the driver, because the key must not reach a trace.
 *
 * It cannot know what no reachable peer knows. See src/README.md, "Faulty members".
 */
import type { Heartbeat, LogMark } from '../../detector/heartbeat.ts';
import { encode } from '../../lib/codec.ts';
import { HoldfastError, problem } from '../../lib/error.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { MeshEvent, Signer } from '../../mesh/mesh.ts';
import type { Persist, RaftMessage } from '../../raft/types.ts';
import type { Output } from '../effects.ts';
import type { Ports } from '../world.ts';

/** Port: keeps the marks of the peers through a restart. */
export type MarkStore = {
  readonly found: readonly LogMark[];
  /** May write later, or fail without a word: the peers repeat their marks. */
  save(marks: readonly LogMark[]): void;
  /** Makes every later start fail. Never rejects. */
  condemn(): Promise<void>;
};

export type RollbackOptions = {
  readonly peerId: string;
  readonly signer: Signer;
  readonly store: MarkStore;
  /** The place of the log that this daemon found. */
  readonly began: Place;
};

/** `index`: the last entry of this term, or 0. Older entries do not count, since a leader may truncate them. */
export type Place = Pick<LogMark, 'term' | 'index'>;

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

export function isBeyond(one: Place, other: Place): boolean {
  return one.term === other.term ? one.index > other.index : one.term > other.term;
}

/** News travels in the heartbeats of two intervals. Every 32nd heartbeat repeats it. */
const NEWS_INTERVALS = 2;
const REPEAT_EVERY = 32;
/** A condemned daemon shows its mark so long, so that `status` on every peer can say why it ended. */
const LINGER_MS: Millis = 1_000;
const ELECTING: readonly RaftMessage['kind'][] = [
  'pre-vote',
  'pre-vote-reply',
  'vote',
  'vote-reply',
  'timeout-now',
];

type GuardPorts = Pick<Ports, 'node' | 'clock' | 'logger' | 'crash'>;

export class RollbackGuard {
  readonly #ports: GuardPorts;
  readonly #options: RollbackOptions;
  /** Of the peers, by peer id. A replaced member has a new key, and so begins without a mark. */
  readonly #marks: Map<string, LogMark>;
  #place: Place;
  #own: LogMark | null = null;
  #state: 'unchecked' | 'checked' | 'condemned' = 'unchecked';
  /** Peers that have shown their marks, or that run no daemon. */
  readonly #answered = new Set<NodeId>();
  /** From this time on, the node votes without waiting for more peers. */
  #votesFromMs: Millis = Infinity;
  #newsUntilMs: Millis = -Infinity;
  /** Incarnations of peers: the one that was heard last, and the last one that had lost writes. */
  readonly #heard = new Map<NodeId, number>();
  readonly #outdated = new Map<NodeId, number>();

  constructor(ports: GuardPorts, options: RollbackOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#marks = new Map(options.store.found.map((mark) => [mark.peerId, mark]));
    this.#place = options.began;
  }

  /** Call it when a batch is durable. */
  wrote(batch: Persist): void {
    this.#place = placeAfter(batch, this.#place);
    this.#own = null;
    this.#spread();
  }

  /** Adds the marks to a heartbeat if they are due. */
  stamp(heartbeat: Heartbeat): Heartbeat {
    const isCalm = this.#state === 'checked' && heartbeat.sentMs > this.#newsUntilMs;
    if (isCalm && heartbeat.sequence % REPEAT_EVERY !== 0) return heartbeat;
    const { peerId, signer, began } = this.#options;
    const own = { peerId, incarnation: heartbeat.incarnation, began, ...this.#place };
    this.#own ??= { ...own, signature: signer.sign(bytesOf(own)) };
    return { ...heartbeat, marks: [this.#own, ...this.#marksOfMembers()] };
  }

  /** Whether the driver may get this event. */
  admits(event: MeshEvent): boolean {
    if (event.kind === 'link' && event.state === 'open') this.#spread();
    if (event.kind === 'link' && event.state === 'refused') this.#answered.add(event.node);
    if (event.kind === 'heartbeat') return this.#hear(event.heartbeat);
    if (event.kind === 'control') return this.#state !== 'condemned';
    if (event.kind !== 'raft') return true;
    return this.#state === 'checked' && (!ELECTING.includes(event.message.kind) || this.#mayVote());
  }

  /**
   * Whether the runtime may perform this output. An outdated daemon needs no peer to lead if the witness votes for it,
   * or if it is the only voter in its old log. It would then commit other entries than the cluster has.
   */
  permits(output: Output): boolean {
    if (output.kind === 'send-raft')
      return this.#state === 'checked' || output.message.kind === 'pre-vote';
    return (
      this.#state !== 'condemned' || (output.kind !== 'persist' && output.kind !== 'ask-witness')
    );
  }

  /** Whether the daemon of this peer that was heard last had lost writes. */
  isOutdated(node: NodeId): boolean {
    return this.#outdated.has(node) && this.#outdated.get(node) === this.#heard.get(node);
  }

  /** The first peer that answers may have been away too, so the others get one lease to speak. */
  #mayVote(): boolean {
    const { clock, node } = this.#ports;
    if (node.members.peers.every((peer) => this.#answered.has(peer))) this.#votesFromMs = -Infinity;
    return clock.now() >= this.#votesFromMs;
  }

  #hear({ from, incarnation, marks }: Heartbeat): boolean {
    this.#heard.set(from, incarnation);
    if (marks !== undefined && this.#state !== 'condemned') this.#compare(from, marks);
    // A copy must not look like a restart of the original.
    return !this.isOutdated(from);
  }

  /** One mark counts for each member, which bounds the signatures to check. */
  #compare(from: NodeId, marks: readonly LogMark[]): void {
    const { clock, node } = this.#ports;
    const own = marks.find(({ peerId }) => peerId === this.#options.peerId);
    if (own !== undefined && this.#provesLoss(own)) {
      void this.#condemn(from, own);
      return;
    }
    for (const member of node.members.all) {
      const mark = marks.find(({ peerId }) => peerId === member.peerId);
      if (mark === undefined || mark === own) continue;
      this.#learn(mark);
      if (member.node === from) this.#judgePeer(from, mark);
    }
    if (this.isOutdated(from)) return;
    this.#state = 'checked';
    this.#answered.add(from);
    this.#votesFromMs = Math.min(this.#votesFromMs, clock.now() + node.config.times.leaseMs);
  }

  /** A snapshot of a running machine puts the memory back too, and keeps the incarnation. */
  #provesLoss(mark: LogMark): boolean {
    const isOwn = mark.incarnation === this.#ports.node.incarnation;
    return isBeyond(mark, isOwn ? this.#place : this.#options.began) && this.#isSigned(mark);
  }

  async #condemn(knownTo: NodeId, { term, index }: LogMark): Promise<void> {
    this.#state = 'condemned';
    const { clock, node, crash } = this.#ports;
    await this.#options.store.condemn();
    await clock.after(LINGER_MS);
    const detail = `${knownTo} knows that this member had reached term ${term}, entry ${index}`;
    crash(new HoldfastError('DATA_OUTDATED', { node: node.config.node, detail }));
  }

  #learn(mark: LogMark): void {
    const known = this.#marks.get(mark.peerId);
    // The proof of a loss stays, even if other peers have let that daemon go on.
    const isNews = known === undefined || (isBeyond(mark, known) && !beganBehind(mark, known));
    if (!isNews || !this.#isSigned(mark)) return;
    this.#marks.set(mark.peerId, mark);
    this.#options.store.save(this.#marksOfMembers());
  }

  #judgePeer(node: NodeId, mark: LogMark): void {
    const known = this.#marks.get(mark.peerId) ?? mark;
    if (!beganBehind(mark, known)) return;
    this.#spread();
    if (this.#outdated.get(node) === mark.incarnation) return;
    this.#outdated.set(node, mark.incarnation);
    this.#ports.logger.error(`node ${node} has lost writes`, problem('DATA_OUTDATED'));
  }

  #isSigned(mark: LogMark): boolean {
    const { peerId, signature } = mark;
    return this.#options.signer.verify(peerId, { bytes: bytesOf(mark), signature });
  }

  #marksOfMembers(): readonly LogMark[] {
    return this.#ports.node.members.all.flatMap(({ peerId }) => this.#marks.get(peerId) ?? []);
  }

  #spread(): void {
    const { clock, node } = this.#ports;
    this.#newsUntilMs = clock.now() + NEWS_INTERVALS * node.config.times.heartbeatMs;
  }
}

function beganBehind(mark: LogMark, other: LogMark): boolean {
  return mark.incarnation !== other.incarnation && isBeyond(other, mark.began);
}

function bytesOf({ incarnation, began, term, index }: Omit<LogMark, 'signature'>): Uint8Array {
  return encode([incarnation, term, index, began.term, began.index]);
}
