/**
 * No action after its lease. The lease is reckoned here again from what the wires carry: it runs from
 * the moment at which the owner asked, on the owner's clock, for L, and only if that question was
 * granted. An address answers only while it runs. An application that starts or does something has
 * until the teardown's budget is over, and a start that was begun in time may end as late as its
 * daemon is slow. What was frozen is excused for 50 ms after it runs again.
 *
 * An extension counts from its commit, for as long as it names, and only while it stays committed. It counts
 * only for an epoch that has had a grant, and that the log has not taken from the node.
 */

import { holderOf } from '../../../../src/cluster/queries.ts';
import type { ClusterState } from '../../../../src/cluster/state.ts';
import type { LeaseTerms } from '../../../../src/lease/node-lease.ts';
import type { Epoch, LeaseSubject, Millis } from '../../../../src/lib/ids.ts';
import type { ControlMessage } from '../../../../src/mesh/control.ts';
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
  /** By node, group, epoch. */
  readonly #endMs = new Map<string, Millis>();
  /** By node. */
  readonly #extensions = new Map<string, { id: string; endMs: Millis }>();
  #groups: ClusterState['groups'] = {};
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
    const asked = this.#asked.get(node) ?? new Map<string, Question>();
    this.#asked.set(node, asked.set(numberOf(message), { subjects, askedMs: now }));
    for (const [number, { askedMs }] of asked) {
      if (askedMs >= now - 4 * Math.max(this.#first.leaseMs, ...this.#lengthsMs)) break;
      asked.delete(number);
    }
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
    const granted = question.subjects.filter(([group]) => !refused.includes(group));
    for (const [group, epoch] of granted) {
      const key = keyOf(node, group, epoch);
      this.#endMs.set(key, Math.max(endMs, this.#endMs.get(key) ?? 0));
    }
  }

  /** The state after a new entry. `nowAt` reads a node's own clock. `lines.ts` judges the members of volumes. */
  committed({ groups, extensions = {} }: ClusterState, nowAt: (node: string) => Millis): void {
    this.#groups = groups;
    for (const node of this.#extensions.keys())
      if (!extensions[node]) this.#extensions.delete(node);
    for (const [node, { id, forMs }] of Object.entries(extensions)) {
      if (this.#extensions.get(node)?.id === id) continue;
      const endMs = nowAt(node) + forMs;
      this.#extensions.set(node, { id, endMs });
      this.#extendedToMs.set(node, Math.max(endMs, this.#extendedToMs.get(node) ?? 0));
    }
  }

  /** How much longer the node may believe in an extension. */
  extendedForMs(node: string, now: Millis): Millis {
    return Math.max(0, (this.#extendedToMs.get(node) ?? 0) - now);
  }

  /** Another life of the node: its clock may have begun again. */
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
    const known = this.#groups[group];
    const isKept = endMs !== undefined && known?.epoch === epoch && holderOf(known) === node;
    if (isKept && now <= (this.#extensions.get(node)?.endMs ?? -Infinity) + slackMs) return;
    const late = endMs === undefined ? 'without a lease' : `${(now - endMs).toFixed(1)} ms late`;
    this.#report('no action after its lease', node, `${what} of ${group}, epoch ${epoch}, ${late}`);
  }
}

type Question = {
  readonly subjects: readonly LeaseSubject[];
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
