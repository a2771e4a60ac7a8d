/**
 * Confirms that the replica is current (ReadIndex, Raft thesis §6.4). The leader names its commit index
 * after a quorum round. The read ends when this node has applied that index.
 *
 * Each attempt has its own id, because a late answer to a reused id gives a stale read (etcd#20418).
 */
import { soonMs } from '../../cluster/timing.ts';
import type { Millis } from '../../lib/ids.ts';
import { Part } from '../context.ts';
import type { Asker, Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

export type ReadsEvent =
  | { readonly kind: 'begin'; readonly asker: Asker; readonly deadlineMs: Millis }
  | OfKind<NodeEvent, 'read' | 'read-reply' | 'turn-ended'>
  | OfKind<Effect, 'read-index' | 'leadership'>;

type Read = {
  readonly asker: Asker;
  readonly deadlineMs: Millis;
  nextTryMs: Millis;
  /** Ids of the attempts that may still be answered. */
  attempts: readonly number[];
  /** The index to wait for; Infinity until a leader has answered. */
  index: number;
};

const MAX_READS = 1_024;
const MAX_ATTEMPTS = 16;

export class Reads extends Part<'config' | 'incarnation' | 'replica' | 'raft'> {
  private readonly own = new Set<Read>();
  /** On the leader: the questions that wait for their quorum round, by read id. */
  private readonly questions = new Map<number, OfKind<NodeEvent, 'read'>>();
  private lastId = 0;

  step(event: ReadsEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'begin': {
        const { asker, deadlineMs } = event;
        if (this.own.size >= MAX_READS) return [{ kind: 'settled', asker, outcome: null }];
        this.own.add({ asker, deadlineMs, nextTryMs: 0, attempts: [], index: Infinity });
        return [];
      }
      case 'turn-ended':
        return [...this.own].flatMap((read) => this.advance(read, now));
      case 'read': {
        const leads = this.node.raft.leader === this.node.config.node;
        if (!leads || this.questions.size >= MAX_READS) return [reply(event, null)];
        const readId = ++this.lastId;
        this.questions.set(readId, event);
        return [{ kind: 'quorum-round', asker: 'reads', readId }];
      }
      case 'read-index': {
        const question = this.questions.get(event.readId);
        this.questions.delete(event.readId);
        return question === undefined ? [] : [reply(question, event.index)];
      }
      case 'read-reply':
        if (event.incarnation !== this.node.incarnation || event.index === null) return [];
        for (const read of this.own) {
          if (read.attempts.includes(event.requestId)) read.index = event.index;
        }
        return [];
      case 'leadership':
        this.questions.clear();
        for (const read of this.own) {
          read.nextTryMs = 0;
          read.attempts = [];
        }
        return [];
    }
  }

  get nextDeadlineMs(): Millis {
    let next = Infinity;
    for (const read of this.own) {
      next = Math.min(next, read.deadlineMs, read.index === Infinity ? read.nextTryMs : Infinity);
    }
    return next;
  }

  private advance(read: Read, now: Millis): readonly Effect[] {
    const { config, incarnation, raft, replica } = this.node;
    const isCurrent = replica.appliedIndex >= read.index;
    if (isCurrent || now >= read.deadlineMs) {
      this.own.delete(read);
      const outcome = isCurrent ? ({ ok: true, epoch: null } as const) : null;
      return [{ kind: 'settled', asker: read.asker, outcome }];
    }
    if (read.index !== Infinity || now < read.nextTryMs) return [];
    read.nextTryMs = now + 2 * soonMs(config.timeouts);
    if (raft.leader === null) return [];
    const requestId = ++this.lastId;
    read.attempts = [...read.attempts, requestId].slice(-MAX_ATTEMPTS);
    const head = { from: config.node, to: raft.leader, requestId, incarnation };
    return [{ kind: 'send', message: { kind: 'read', ...head } }];
  }
}

function reply(question: OfKind<NodeEvent, 'read'>, index: number | null): Effect {
  const { from: to, to: from, requestId, incarnation } = question;
  return { kind: 'send', message: { kind: 'read-reply', from, to, requestId, incarnation, index } };
}
