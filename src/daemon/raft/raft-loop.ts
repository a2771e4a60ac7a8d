/**
 * Steps the Raft core, and turns each `Ready` into effects in the order that Raft requires. A message
 * that depends on a write waits here until the write is durable.
 *
 * The loop collects the messages and proposals of one turn. Together they cost one write, and one
 * message to each follower. It reports a stalled disk to the core, and a leader then steps down.
 *
 * Reference: src/raft/README.md.
 */

import { assertDefined } from '../../lib/assert.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { Random } from '../../lib/random.ts';
import { RaftCore } from '../../raft/core.ts';
import type { LogProblem } from '../../raft/log-store.ts';
import type {
  Configuration,
  Entry,
  GatheredEvent,
  Membership,
  RaftEvent,
  RaftMessage,
  RaftOptions,
  RaftStatus,
  Ready,
  Restored,
  Role,
  SnapshotMeta,
} from '../../raft/types.ts';
import type { Effect, RoundId } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

export type RaftLoopEvent =
  | OfKind<Effect, 'raft'>['event']
  | OfKind<NodeEvent, 'log-problem' | 'turn-ended'>
  | OfKind<Effect, 'timeouts' | 'quorum-round'>
  /** This node's place among the voters, which spaces the election timeouts. */
  | { readonly kind: 'rank'; readonly rank: number; readonly abstains: boolean };

type RaftLoopOptions = {
  readonly options: RaftOptions;
  readonly restored: Restored;
  readonly bootstrap: Configuration;
  readonly random: Random;
};

type Write = { readonly mark: number; readonly sinceMs: Millis; messages: readonly RaftMessage[] };

/** The disk counts as stalled when a write takes this many CheckQuorum intervals. */
const STALL_FACTOR = 4;
/** A stalled disk must not fill the memory. Raft repeats a lost message. */
const MAX_WAITING_MESSAGES = 1_024;

export class RaftLoop {
  readonly core: RaftCore;
  role: Role = 'follower';
  leader: NodeId | null = null;
  term = 0;
  commitIndex = 0;
  logProblem: LogProblem | null = null;
  /** The core reads this same object, and so sees a new rank and new timeouts. */
  private readonly options: { -readonly [Key in keyof RaftOptions]: RaftOptions[Key] };
  private readonly random: Random;
  /** Not yet durable, oldest first. */
  private readonly writes: Write[] = [];
  private readonly gathered: GatheredEvent[] = [];
  private readonly effects: Effect[] = [];
  /** By the core's id. The core confirms or rejects each one. */
  private readonly rounds = new Map<number, RoundId>();
  private lastRound = 0;
  private isStallReported = false;
  private coreDeadlineMs: Millis;

  constructor({ options, restored, bootstrap, random }: RaftLoopOptions, now: Millis) {
    this.options = { ...options };
    this.random = random;
    this.core = RaftCore.restore(this.options, restored, bootstrap, now, random);
    this.coreDeadlineMs = now;
  }

  step(event: RaftLoopEvent, now: Millis): readonly Effect[] {
    if (this.options.abstains && event.kind === 'message' && event.message.kind === 'vote')
      return [];
    switch (event.kind) {
      case 'message':
      case 'propose':
        this.gathered.push(event);
        break;
      case 'turn-ended':
        this.stepGathered(now);
        break;
      case 'durable':
        this.releaseMessages(event.mark);
        this.gathered.push(event);
        this.stepGathered(now);
        break;
      case 'deadline':
        if (now >= this.stallDeadlineMs) this.reportStall(now);
        if (now >= this.coreDeadlineMs) this.stepCore(event, now);
        break;
      case 'quorum-round':
        this.rounds.set(++this.lastRound, event);
        this.stepCore({ kind: 'read', readId: this.lastRound }, now);
        break;
      case 'beat':
        if (this.role === 'leader') this.stepCore(event, now);
        break;
      case 'timeouts':
        Object.assign(this.options, event.timeouts);
        break;
      case 'rank':
        this.options.rank = event.rank;
        this.options.abstains = event.abstains;
        break;
      case 'log-problem':
        this.logProblem = event.problem;
        this.effects.push(event);
        break;
      default:
        this.stepCore(event, now);
    }
    return this.effects.splice(0);
  }

  status(): RaftStatus {
    return this.core.status();
  }

  membership(): Membership {
    return this.core.membership();
  }

  entriesAfter(index: number): readonly Entry[] {
    const length = this.core.status().lastIndex - index;
    return Array.from({ length }, (_, at) => this.core.entryAt(index + 1 + at) ?? []).flat();
  }

  snapshotMeta(index: number): SnapshotMeta {
    return this.core.snapshotMeta(index);
  }

  /** `unknown`: earlier chunks of this turn have not reached the core yet. */
  snapshotCompletedBy(last: OfKind<RaftMessage, 'snapshot'>): Uint8Array | 'unknown' | null {
    const waits = this.gathered.some(
      (event) => 'message' in event && event.message.kind === 'snapshot',
    );
    return waits ? 'unknown' : this.core.snapshotCompletedBy(last);
  }

  get isWriting(): boolean {
    return this.writes.length > 0;
  }

  get nextDeadlineMs(): Millis {
    return Math.min(this.coreDeadlineMs, this.stallDeadlineMs);
  }

  private get stallDeadlineMs(): Millis {
    const oldest = this.writes[0];
    if (oldest === undefined || this.isStallReported) return Infinity;
    return oldest.sinceMs + this.options.checkQuorumMs * STALL_FACTOR;
  }

  private reportStall(now: Millis): void {
    this.isStallReported = true;
    this.stepCore({ kind: 'disk-stalled', sinceMs: this.writes[0]?.sinceMs ?? now }, now);
  }

  private releaseMessages(durableMark: number): void {
    this.isStallReported = false;
    const count = this.writes.findLastIndex(({ mark }) => mark <= durableMark) + 1;
    for (const { messages } of this.writes.splice(0, count)) this.send(messages);
  }

  private stepGathered(now: Millis): void {
    if (this.gathered.length === 0) return;
    this.follow(this.core.stepAll(this.gathered.splice(0), now, this.random), now);
  }

  private stepCore(event: RaftEvent, now: Millis): void {
    this.stepGathered(now);
    this.follow(this.core.step(event, now, this.random), now);
  }

  private follow(ready: Ready, now: Millis): void {
    const { effects } = this;
    this.coreDeadlineMs = ready.nextDeadlineMs;
    this.commitIndex = ready.commitIndex;
    this.send(ready.sendNow);
    if (ready.persist !== null) {
      this.writes.push({ mark: ready.persist.mark, sinceMs: now, messages: [] });
      effects.push({ kind: 'persist', batch: ready.persist });
    }
    this.sendWhenDurable(ready.sendAfterPersist);
    this.noteLeadership(ready);
    if (ready.restore !== null) effects.push({ kind: 'restore', ...ready.restore });
    for (const entry of ready.committed) effects.push({ kind: 'committed', entry });
    for (const rejected of ready.rejected) effects.push({ kind: 'proposal-rejected', ...rejected });
    for (const { readId, index } of ready.reads) this.endRound(readId, index);
    for (const { readId } of ready.readsRejected) this.endRound(readId, null);
    // The driver routes effects in order, so the replica applies these entries before any later effect.
    const index = ready.committed.at(-1)?.index ?? ready.restore?.meta.index;
    if (index !== undefined) this.stepCore({ kind: 'applied', index }, now);
  }

  private endRound(round: number, index: number | null): void {
    const { asker, readId } = assertDefined(this.rounds.get(round), 'a round that was asked for');
    this.rounds.delete(round);
    this.effects.push({ kind: 'read-index', asker, readId, index });
  }

  private send(messages: readonly RaftMessage[]): void {
    for (const message of messages) this.effects.push({ kind: 'send-raft', message });
  }

  private sendWhenDurable(messages: readonly RaftMessage[]): void {
    const newest = this.writes.at(-1);
    if (newest === undefined) this.send(messages);
    else newest.messages = [...newest.messages, ...messages].slice(-MAX_WAITING_MESSAGES);
  }

  private noteLeadership({ role, leader, term, horizonMs }: Ready): void {
    const isSame = this.role === role && this.leader === leader && this.term === term;
    if (isSame && horizonMs === null) return;
    this.role = role;
    this.leader = leader;
    this.term = term;
    this.effects.push({ kind: 'leadership', role, leader, term, horizonMs });
  }
}
