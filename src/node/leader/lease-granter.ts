/**
 * The leader's side of the owners' leases (DESIGN §7). A request is noted when it comes, a quorum
 * round begins after that, and only when that round is through is the grant written down and sent.
 * One request speaks for all groups of a node, and each of them is judged by itself.
 *
 * It keeps no promise by itself: the ledger knows what was granted and what may be, and a desk whose
 * node does not lead refuses everything.
 */
import { groupOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import type { LeaseLedger } from '../../lease/lease-ledger.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { ControlMessage, LeaseRefusal } from '../../mesh/control.ts';

export type LeaseQuestion = ControlMessage & { readonly kind: 'lease-round' };

export type LeaseGranterOptions = {
  readonly self: NodeId;
  readonly ledger: LeaseLedger;
  readonly leads: () => boolean;
  readonly now: () => Millis;
  readonly state: () => ClusterState;
  readonly send: (message: ControlMessage) => void;
};

type Waits = NonNullable<(ControlMessage & { readonly kind: 'lease-round-reply' })['waits']>;

const MAX_WAITING = 4_096;

export class LeaseGranter {
  readonly #options: LeaseGranterOptions;
  readonly #waiting = new Map<
    number,
    { readonly question: LeaseQuestion; readonly receivedMs: Millis }
  >();

  constructor(options: LeaseGranterOptions) {
    this.#options = options;
  }

  /** Answers a read id to ask the core for, or null when there was nothing to grant. */
  request(question: LeaseQuestion, now: Millis, nextReadId: () => number): number | null {
    const full = this.#waiting.size >= MAX_WAITING;
    const refused = full ? refuseAll(question) : this.#refusals(question);
    if (refused.length === question.subjects.length) {
      this.#answer(question, refused);
      return null;
    }
    const readId = nextReadId();
    this.#waiting.set(readId, { question, receivedMs: now });
    return readId;
  }

  /** The quorum round of this read is through, and everything before it is applied. */
  confirmed(readId: number): boolean {
    const waiting = this.#waiting.get(readId);
    if (waiting === undefined) return false;
    this.#waiting.delete(readId);
    const { question, receivedMs } = waiting;
    // Asked again: a group may have been given away while the round was under way.
    const refused = this.#refusals(question);
    const without = new Set(refused.map(({ group }) => group));
    for (const [group, epoch] of question.subjects) {
      if (!without.has(group)) this.#options.ledger.granted(group, epoch, receivedMs);
    }
    this.#answer(question, refused, this.#waits(question));
    return true;
  }

  rejected(readId: number): boolean {
    const waiting = this.#waiting.get(readId);
    this.#waiting.delete(readId);
    if (waiting !== undefined) this.#answer(waiting.question, refuseAll(waiting.question));
    return waiting !== undefined;
  }

  lostLeadership(): void {
    this.#waiting.clear();
  }

  #refusals(question: LeaseQuestion): readonly LeaseRefusal[] {
    const { ledger, state, leads } = this.#options;
    if (!leads()) return refuseAll(question);
    return question.subjects.flatMap(([group, epoch]) => {
      const may = ledger.mayGrant(group, epoch, state(), question.from);
      return may.ok ? [] : { group, ...may.error };
    });
  }

  #answer(question: LeaseQuestion, refused: readonly LeaseRefusal[], waits: Waits = []): void {
    const { self, send } = this.#options;
    const { requestId } = question;
    const addressed = { from: self, to: question.from, requestId };
    const { incarnation } = question;
    const told = waits.length === 0 ? {} : { waits };
    send({ ...addressed, kind: 'lease-round-reply', incarnation, refused, ...told });
  }

  /** The log says it as well, but as it was when the new owner was chosen. */
  #waits(question: LeaseQuestion): Waits {
    const { ledger, state, now } = this.#options;
    return question.subjects.flatMap(([name, epoch]) => {
      const group = groupOf(state(), name);
      if (group?.phase !== 'taking-over' || group.epoch !== epoch) return [];
      return [[name, ledger.predecessorsMs(group, now())] as const];
    });
  }
}

/** Whoever does not lead knows nothing about epochs. */
function refuseAll(question: LeaseQuestion): readonly LeaseRefusal[] {
  return question.subjects.map(([group]) => ({ group, code: 'NOT_LEADER', newestEpoch: 0 }));
}
