/**
 * Carries the leases of all groups of this node together: one question to the leader, one answer, and
 * one new deadline for the guardian in each round, however many groups there are. Each group keeps a
 * lease of its own (`membership/owner-lease.ts`), which can be refused or run out alone.
 *
 * Without it a hundred groups ask three thousand times a second, and nobody has time to answer.
 *
 * What one turn of the driver brings is collected, and leaves with `flush`. Nothing is asked twice: what
 * gets no answer is part of the next round.
 */

import type { ToGuardian } from '../../guardian/messages.ts';
import type { LeaseEvent } from '../../lease/owner-lease.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../../lib/ids.ts';
import { keepNewest } from '../../lib/map.ts';
import type { ControlMessage, LeaseRefusal, LeaseSubject } from '../../mesh/control.ts';

export type LeaseRoundsOptions = {
  readonly self: NodeId;
  readonly incarnation: number;
  readonly leader: () => NodeId | null;
  readonly send: (message: ControlMessage) => void;
  readonly guardian: { send(message: ToGuardian): void };
};

export type Deadlines = { readonly serveUntilMs: Millis; readonly downByMs: Millis };

type Question = { readonly group: GroupId; readonly epoch: Epoch; readonly requestId: number };
type Renewal = Deadlines & { readonly requestId: number; readonly subjects: LeaseSubject[] };

/** What one group is told of an answer. */
export type LeaseNews = Pick<Question, 'group' | 'epoch'> & {
  readonly event: LeaseEvent;
  /** For so long an earlier owner may still be seen; undefined: nothing new is known of that. */
  readonly waitMs?: Millis | undefined;
};

/** As many as a lease keeps under way. */
const MAX_ROUNDS = 16;
/** Messages to a guardian that are waited for: several for each of a thousand groups. */
const MOST_TOLD = 10_000;

export class LeaseRounds {
  readonly #options: LeaseRoundsOptions;
  #questions: Question[] = [];
  #lastRound = 0;
  /** Under way, oldest first. */
  readonly #rounds = new Map<number, readonly Question[]>();
  #renewals: Renewal[] = [];
  #guardianRequest = 0;
  /** Whom each message to the guardian is about, oldest first, until it is answered. */
  readonly #told = new Map<number, GroupId[]>();

  constructor(options: LeaseRoundsOptions) {
    this.#options = options;
  }

  ask(group: GroupId, epoch: Epoch, requestId: number): void {
    this.#questions.push({ group, epoch, requestId });
  }

  /** The number of a message to the guardian about one group. */
  tell(group: GroupId): number {
    this.#guardianRequest += 1;
    this.#told.set(this.#guardianRequest, [group]);
    keepNewest(this.#told, MOST_TOLD); // a guardian that has died answers nothing
    return this.#guardianRequest;
  }

  /** The groups that the guardian's answer is about, once. */
  toldWith(requestId: number): readonly GroupId[] {
    const groups = this.#told.get(requestId) ?? [];
    this.#told.delete(requestId);
    return groups;
  }

  /** The guardian's acknowledgement will carry the number that this answers, for all groups of the renewal. */
  renew(group: GroupId, epoch: Epoch, { serveUntilMs, downByMs }: Deadlines): number {
    let renewal = this.#renewals.find(
      (one) => one.serveUntilMs === serveUntilMs && one.downByMs === downByMs,
    );
    if (renewal === undefined) {
      renewal = { requestId: this.tell(group), serveUntilMs, downByMs, subjects: [] };
      this.#renewals.push(renewal);
    } else this.#told.get(renewal.requestId)?.push(group);
    renewal.subjects.push([group, epoch]);
    return renewal.requestId;
  }

  flush(): void {
    if (this.#renewals.length > 0) {
      for (const renewal of this.#renewals.splice(0)) {
        this.#options.guardian.send({ kind: 'renew', ...renewal });
      }
    }
    if (this.#questions.length === 0) return;
    const questions = this.#questions.splice(0);
    const to = this.#options.leader();
    if (to === null) return;
    this.#askTogether(to, questions);
  }

  /** What an answer means for each group that it speaks of; nothing where it answers another life's question. */
  answered(message: ControlMessage): readonly LeaseNews[] {
    switch (message.kind) {
      case 'lease-round-reply': {
        const { requestId, incarnation, refused } = message;
        const questions = this.#rounds.get(requestId);
        if (incarnation !== this.#options.incarnation || questions === undefined) return [];
        this.#rounds.delete(requestId);
        const refusals = new Map(refused.map((refusal) => [refusal.group, refusal]));
        const waits = new Map(message.waits);
        return questions.map((question) => ({
          ...newsOf(question, refusals.get(question.group)),
          waitMs: waits.get(question.group),
        }));
      }
      default:
        return [];
    }
  }

  #askTogether(to: NodeId, questions: readonly Question[]): void {
    const { self: from, incarnation, send } = this.#options;
    const requestId = ++this.#lastRound;
    this.#rounds.set(requestId, questions);
    keepNewest(this.#rounds, MAX_ROUNDS);
    const subjects = questions.map(({ group, epoch }): LeaseSubject => [group, epoch]);
    send({ kind: 'lease-round', from, to, requestId, incarnation, subjects });
  }
}

/** Of who does not lead nothing is learnt: it is asked again, of the next leader. */
function newsOf(question: Question, refusal: Omit<LeaseRefusal, 'group'> | undefined): LeaseNews {
  const { group, epoch, requestId } = question;
  if (refusal === undefined) return { group, epoch, event: { kind: 'granted', requestId } };
  const newestEpoch = refusal.code === 'NOT_LEADER' ? 0 : refusal.newestEpoch;
  return { group, epoch, event: { kind: 'refused', requestId, newestEpoch } };
}
