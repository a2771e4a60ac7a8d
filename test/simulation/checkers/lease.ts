/**
 * No action after its lease. The lease is reckoned here anew from what the wires carry: it runs from
 * the moment at which the owner asked, on the owner's clock, for L, and only if that question was
 * granted. An address answers only while it runs. An application that starts or does something has
 * until the teardown's budget is over, and a start that was begun in time may end as late as its
 * daemon is slow. What was frozen is excused for 50 ms after it runs again.
 *
 * An extension counts from its commit, for as long as it names, and only while it stays committed.
 */

import { extensionOf } from '../../../src/cluster/queries.ts';
import type { GroupState } from '../../../src/cluster/state.ts';
import type { ListId } from '../../../src/lease/lease-ledger.ts';
import type { LeaseTerms } from '../../../src/lease/owner-lease.ts';
import type { Epoch, Millis } from '../../../src/lib/ids.ts';
import { COMMON_LEASE, type ControlMessage, type LeaseSubject } from '../../../src/mesh/control.ts';
import { listIdOf } from '../../../src/node/leader/lease-granter.ts';
import type { Report } from './report.ts';

export type Act = {
  readonly what:
    | 'answer'
    | 'start-application'
    | 'resume-application'
    | 'repair-address'
    | 'append'
    | 'acknowledge';
  readonly group: string;
  readonly epoch: Epoch;
};

export type When = {
  /** On the node's own clock. */
  readonly now: Millis;
  /** It was frozen a moment ago. */
  readonly isExcused: boolean;
  /** How late its daemon is served: what it began in time may end later by so much. */
  readonly slowMs: Millis;
};

export class LeaseChecker {
  readonly #report: Report;
  readonly #first: LeaseTerms;
  /** The length that a grant names counts only if it was committed. */
  readonly #lengthsMs = new Set<Millis>();
  /** By node: the grant that ends last. */
  readonly #held = new Map<string, LeaseTerms & { readonly endMs: Millis }>();
  /** By node: the questions under way, by the number that their answer will carry. */
  readonly #asked = new Map<string, Map<string, Question>>();
  /** By node: the groups of its latest common lease. */
  readonly #listed = new Map<string, { id: ListId; groups: readonly LeaseSubject[] }>();
  /** By node, group, epoch. */
  readonly #endMs = new Map<string, Millis>();
  /** By group. */
  readonly #extensions = new Map<string, { key: string; id: string; endMs: Millis }>();
  readonly #memberExtensions = new Map<Epoch, string>();
  /** By node: the end of its longest extension, also of one that has ended without its knowledge. */
  readonly #extendedToMs = new Map<string, Millis>();

  constructor(report: Report, times: { readonly leaseMs: Millis; readonly teardownMs: Millis }) {
    this.#report = report;
    this.#first = times;
  }

  allow(leaseMs: Millis): void {
    this.#lengthsMs.add(leaseMs);
  }

  termsOf(node: string): LeaseTerms {
    return this.#held.get(node) ?? this.#first;
  }

  /** A question leaves an owner. `now` on the node's own clock, here and below. */
  asked(node: string, message: ControlMessage, now: Millis): void {
    if (message.kind !== 'lease-round') return;
    const { subjects } = message;
    const common = this.#listIn(node, message);
    const asked = this.#asked.get(node) ?? new Map<string, Question>();
    this.#asked.set(node, asked.set(numberOf(message), { subjects, common, askedMs: now }));
    for (const [number, { askedMs }] of asked) {
      if (askedMs >= now - 4 * Math.max(this.#first.leaseMs, ...this.#lengthsMs)) break;
      asked.delete(number);
    }
  }

  /** The groups for which a round asks together. An owner's rounds arrive here in their order, and none is lost. */
  #listIn(node: string, round: Round): readonly LeaseSubject[] {
    const id = listIdOf(round);
    const before = this.#listed.get(node);
    if (round.common !== undefined) this.#listed.set(node, { id, groups: round.common });
    if (round.commonChange !== undefined && before?.id.incarnation === id.incarnation) {
      const { joined, left } = round.commonChange;
      const changed = new Set([...left, ...joined.map(([group]) => group)]);
      const stayed = before.groups.filter(([group]) => !changed.has(group));
      this.#listed.set(node, { id, groups: [...stayed, ...joined] });
    }
    const listed = this.#listed.get(node);
    return listed?.id.incarnation === id.incarnation && listed.id.number === id.number
      ? listed.groups
      : [];
  }

  /** An answer reaches it. */
  answered(node: string, message: ControlMessage): void {
    if (message.kind !== 'lease-round-reply') return;
    const question = this.#asked.get(node)?.get(numberOf(message));
    if (question === undefined) return;
    const refused = message.refused.map(({ group }) => group);
    const terms = this.#lengthsMs.has(message.terms.leaseMs) ? message.terms : this.#first;
    const endMs = question.askedMs + terms.leaseMs;
    const isGrant = refused.length < question.subjects.length;
    if (isGrant && endMs > (this.#held.get(node)?.endMs ?? 0))
      this.#held.set(node, { ...terms, endMs });
    const granted = question.subjects
      .filter(([group]) => !refused.includes(group))
      .flatMap((subject) => (subject[0] === COMMON_LEASE ? question.common : [subject]));
    for (const [group, epoch] of granted) {
      const key = keyOf(node, group, epoch);
      this.#endMs.set(key, Math.max(endMs, this.#endMs.get(key) ?? 0));
    }
  }

  /** The group after a new entry. `nowAt` reads a node's own clock. */
  committed(state: GroupState, nowAt: (node: string) => Millis): void {
    const {
      owner,
      epoch,
      definition: { group },
    } = state;
    const extension = extensionOf(state);
    if (extension === null) this.#extensions.delete(group);
    else if (owner !== null && this.#extensions.get(group)?.id !== extension.id) {
      const endMs = nowAt(owner) + extension.forMs;
      this.#extensions.set(group, { key: keyOf(owner, group, epoch), id: extension.id, endMs });
      this.#extendedToMs.set(owner, Math.max(endMs, this.#extendedToMs.get(owner) ?? 0));
    }
  }

  /** A member of a volume has an extension after a new entry. `lines.ts` judges what the member does. */
  extendedMember(
    node: string,
    epoch: Epoch,
    { id, forMs }: { id: string; forMs: Millis },
    now: Millis,
  ): void {
    if (this.#memberExtensions.get(epoch) === id) return;
    this.#memberExtensions.set(epoch, id);
    this.#extendedToMs.set(node, now + Math.max(forMs, this.extendedForMs(node, now)));
  }

  /** How much longer the node may believe in an extension. */
  extendedForMs(node: string, now: Millis): Millis {
    return Math.max(0, (this.#extendedToMs.get(node) ?? 0) - now);
  }

  /** Another life of the node: its clock may have begun anew. */
  restarted(node: string): void {
    this.#asked.delete(node);
    this.#held.delete(node);
    this.#extendedToMs.delete(node);
    for (const key of [...this.#endMs.keys()]) {
      if (key.startsWith(`${node} `)) this.#endMs.delete(key);
    }
  }

  act(node: string, { what, group, epoch }: Act, when: When): void {
    const { now, isExcused, slowMs } = when;
    const endMs = this.#endMs.get(keyOf(node, group, epoch));
    const slackMs = what === 'answer' ? 0 : this.termsOf(node).teardownMs + slowMs;
    if (endMs !== undefined && now <= endMs + slackMs) return;
    if (isExcused) return;
    const extension = this.#extensions.get(group);
    if (extension?.key === keyOf(node, group, epoch) && now <= extension.endMs + slackMs) return;
    const late = endMs === undefined ? 'without a lease' : `${(now - endMs).toFixed(1)} ms late`;
    this.#report('no action after its lease', node, `${what} of ${group}, epoch ${epoch}, ${late}`);
  }
}

type Round = Extract<ControlMessage, { kind: 'lease-round' }>;

type Question = {
  readonly subjects: readonly LeaseSubject[];
  readonly common: readonly LeaseSubject[];
  readonly askedMs: Millis;
};

/** Rounds are counted by each life of a daemon. */
function numberOf(message: ControlMessage): string {
  const life = 'incarnation' in message ? `life ${message.incarnation}` : '';
  return `${life} ${message.requestId}`;
}

function keyOf(node: string, group: string, epoch: Epoch): string {
  return `${node} ${group} ${epoch}`;
}
