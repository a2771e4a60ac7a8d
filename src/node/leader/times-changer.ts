/**
 * The leader completes a change of the times, step by step (`cluster/timing.ts`).
 *
 * Before each step, it uses the current revision for longer than any lease lasts. By then the connected
 * nodes have applied that revision, and every lease of an earlier revision is over.
 *
 * With `times: measured`, the leader also begins changes. `config/measured-times.ts` has the rule.
 */

import type { Command } from '../../cluster/command.ts';
import { groupCount } from '../../cluster/queries.ts';
import { type Delays, differingTimes, nextStep, type Timing } from '../../cluster/timing.ts';
import { leastDelaysFor, nextAssumed, WITNESS_DELAYS } from '../../config/measured-times.ts';
import { timesFor } from '../../config/times.ts';
import { SERVERS_WITH_WITNESS } from '../../failover/electorate/plan-witness.ts';
import type { LeaseLedger } from '../../lease/lease-ledger.ts';
import type { Millis } from '../../lib/ids.ts';
import { votersOf } from '../../raft/configuration.ts';
import { isWitness } from '../../raft/witness/voter.ts';
import type { NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { DelaySurvey } from './delay-survey.ts';

/** Measured times shrink at most this often. */
const CALM_MS = 60_000;

export class TimesChanger {
  private readonly node: NodeContext;
  private readonly ledger: LeaseLedger;
  private readonly survey: DelaySurvey;
  private calmAtMs: Millis = 0;
  /** Since when this node has led with this revision. */
  private used = { term: 0, revision: 0, sinceMs: 0 };
  /** A command of this revision is under way until then. */
  private busyUntilMs: Millis = 0;

  constructor(node: NodeContext, ledger: LeaseLedger) {
    this.node = node;
    this.ledger = ledger;
    this.survey = new DelaySurvey(node);
  }

  /** The changer needs no deadline of its own, because each heartbeat brings one. */
  step(event: OfKind<NodeEvent, 'deadline' | 'measure-reply'>, now: Millis): readonly Effect[] {
    if (event.kind === 'measure-reply') this.survey.hear(event, now);
    const { raft, replica } = this.node;
    const { timing } = replica.state;
    if (raft.role !== 'leader' || replica.appliedTerm !== raft.term || timing === null) return [];
    const { revision } = timing;
    if (this.used.term !== raft.term || this.used.revision !== revision) {
      this.used = { term: raft.term, revision, sinceMs: now };
      this.busyUntilMs = now;
      this.calmAtMs = now + CALM_MS;
    }
    if (now < this.busyUntilMs) return [];
    const usedMs = now - this.used.sinceMs;
    if (usedMs >= this.ledger.longestLeaseMs && nextStep(timing) !== null) {
      return [this.submit({ kind: 'advance-times', expectedRevision: revision }, now)];
    }
    const { measured } = timing.wanted;
    if (measured === null || !this.survey.isDue(now)) return [];
    return [...this.adjust(timing, measured.assumed, now), ...this.survey.ask(now)];
  }

  private adjust(timing: Timing, before: Delays, now: Millis): Effect[] {
    const { revision: expectedRevision, wanted } = timing;
    const { members, raft, replica } = this.node;
    const { observed } = this.survey;
    const delays = Object.values(observed);
    // A silent member may be the slowest one.
    const isCalm =
      now >= this.calmAtMs && nextStep(timing) === null && delays.length === members.all.length;
    const voters = votersOf(raft.membership().configuration);
    // A distant witness cannot become a voter while short times end its first command.
    const isWitnessDue = Boolean(replica.state.witness) && voters.length === SERVERS_WITH_WITNESS;
    if (isWitnessDue || voters.some(isWitness)) delays.push(WITNESS_DELAYS);
    const assumed = nextAssumed(before, delays, isCalm, leastDelaysFor(groupCount(replica.state)));
    const times = timesFor(assumed, voters.length);
    const grows =
      times.leaseMs > wanted.times.leaseMs || times.detectionMs > wanted.times.detectionMs;
    if (!grows && !isCalm) return [];
    this.calmAtMs = now + CALM_MS;
    if (differingTimes(times, wanted.times).length > 0) {
      const next = { times, measured: { assumed, observed } };
      return [
        this.submit({ kind: 'set-times', wanted: next, expectedRevision, by: 'measurement' }, now),
      ];
    }
    // An idle cluster writes nothing. This entry changes no state, and lets each member time a sync.
    return [this.submit({ kind: 'advance-times', expectedRevision }, now)];
  }

  private submit(command: Command, now: Millis): Effect {
    this.busyUntilMs = now + this.ledger.longestLeaseMs;
    const asker = { kind: 'planner', key: command.kind, term: this.used.term } as const;
    return { kind: 'submit', asker, command, deadlineMs: this.busyUntilMs };
  }
}
