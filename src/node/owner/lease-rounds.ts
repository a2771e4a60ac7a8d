/**
 * Asks the leader for the leases of all local groups in one message, and splits the reply again.
 * Calm groups share one question (`common-lease.ts`).
 *
 * A round is never repeated: each lease asks again by itself (`lease/owner-lease.ts`).
 */
import { keepNewest } from '../../lib/map.ts';
import { COMMON_LEASE } from '../../mesh/control.ts';
import type { NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type Question = OfKind<Effect, 'ask-lease'>;

/** As many as one lease keeps open. */
const MAX_ROUNDS = 16;

export class LeaseRounds {
  private readonly node: NodeContext;
  /** Collected in this turn. */
  private readonly questions: Question[] = [];
  /** Sent and not yet answered, by request id. */
  private readonly rounds = new Map<number, readonly Question[]>();
  private lastRequestId = 0;

  constructor(node: NodeContext) {
    this.node = node;
  }

  step(event: Question | OfKind<NodeEvent, 'turn-ended' | 'lease-round-reply'>): readonly Effect[] {
    switch (event.kind) {
      case 'ask-lease':
        this.questions.push(event);
        return [];
      case 'turn-ended':
        return this.ask(this.questions.splice(0));
      case 'lease-round-reply':
        return this.split(event);
    }
  }

  private ask(all: readonly Question[]): readonly Effect[] {
    const { config, incarnation, raft } = this.node;
    // A round has room for one list. The newest one replaces an earlier one of this turn.
    const newest = all.findLast(({ group }) => group === COMMON_LEASE);
    const questions = all.filter((one) => one.group !== COMMON_LEASE || one === newest);
    if (questions.length === 0 || raft.leader === null) return [];
    const requestId = ++this.lastRequestId;
    keepNewest(this.rounds.set(requestId, questions), MAX_ROUNDS);
    const subjects = questions.map(({ group, epoch }) => [group, epoch] as const);
    const head = { from: config.node, to: raft.leader, requestId, incarnation };
    return [{ kind: 'send', message: { kind: 'lease-round', ...head, subjects, ...newest?.list } }];
  }

  private split(reply: OfKind<NodeEvent, 'lease-round-reply'>): readonly Effect[] {
    const questions = this.rounds.get(reply.requestId);
    // An earlier run of the daemon used the same request ids for other groups.
    if (reply.incarnation !== this.node.incarnation || questions === undefined) return [];
    this.rounds.delete(reply.requestId);
    const refusals = new Map(reply.refused.map((refusal) => [refusal.group, refusal]));
    const waits = new Map(reply.waits);
    return questions.map(({ group, epoch, requestId }): Effect => {
      const head = {
        kind: 'lease-answer',
        group,
        epoch,
        waitMs: waits.get(group) ?? null,
      } as const;
      const refusal = refusals.get(group);
      if (refusal === undefined)
        return { ...head, answer: { kind: 'granted', requestId, terms: reply.terms } };
      // Only the leader's word about epochs counts.
      const newestEpoch = refusal.code === 'NOT_LEADER' ? 0 : refusal.newestEpoch;
      return {
        ...head,
        refusal: refusal.code,
        answer: { kind: 'refused', requestId, newestEpoch },
      };
    });
  }
}
