/**
 * The leader's side of a lease round. One round names all epochs of a node.
 *
 * 1. The granter notes when the request arrived, and asks Raft for a quorum round.
 * 2. The quorum round proves that this node still led after that moment.
 * 3. The granter checks each group again, writes the grants into the ledger, and replies.
 *
 * The rules are in `lease/lease-ledger.ts`. Reference: src/lease/README.md, "Ownership and lease".
 */
import { apply } from '../../cluster/apply/apply.ts';
import type { Command } from '../../cluster/command.ts';
import { groupOf } from '../../cluster/queries.ts';
import { nextStep } from '../../cluster/timing.ts';
import { LeaseLedger } from '../../lease/lease-ledger.ts';
import type { Millis } from '../../lib/ids.ts';
import { Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { commandsIn } from '../raft/replica.ts';

type Round = OfKind<NodeEvent, 'lease-round'>;
type Reply = OfKind<NodeEvent, 'lease-round-reply'>;
type Waiting = { readonly round: Round; readonly receivedMs: Millis };

export type LeaseGranterEvent =
  | Round
  | OfKind<Effect, 'read-index' | 'leadership' | 'timeouts'>
  | OfKind<Effect, 'close-leases' | 'reopen-leases' | 'lease-voided'>;

const CHANGES_TIMEOUTS: readonly Command['kind'][] = [
  'create-cluster',
  'set-timeouts',
  'advance-timeouts',
];
const MAX_WAITING = 4_096;
/** Slack for the resolution of clocks and timers, on top of their drift. */
export const EPSILON_MS = 5;

export class LeaseGranter extends Part<'config' | 'replica' | 'raft'> {
  readonly ledger = new LeaseLedger({
    leaseMs: this.node.config.timeouts.leaseMs,
    clockDrift: this.node.config.timeouts.clockDrift,
    epsilonMs: EPSILON_MS,
  });
  /** By read id. */
  private readonly waiting = new Map<number, Waiting>();
  private lastReadId = 0;

  step(event: LeaseGranterEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'lease-round': {
        if (this.waiting.size >= MAX_WAITING) return [this.refuseAll(event)];
        const refused = this.refusals(event);
        if (refused.length === event.subjects.length) return [this.reply(event, refused, [])];
        const readId = ++this.lastReadId;
        this.waiting.set(readId, { round: event, receivedMs: now });
        return [{ kind: 'quorum-round', asker: 'leaseGranter', readId }];
      }
      case 'read-index': {
        const waiting = this.waiting.get(event.readId);
        if (waiting === undefined) return [];
        this.waiting.delete(event.readId);
        return [event.index === null ? this.refuseAll(waiting.round) : this.grant(waiting, now)];
      }
      case 'leadership':
        this.waiting.clear();
        if (event.role !== 'leader') this.ledger.lostLeadership();
        else if (event.horizonMs !== null) this.ledger.becameLeader(event.horizonMs);
        if (event.role === 'leader') this.limitLeases();
        return [];
      case 'close-leases':
        this.ledger.close(event.group);
        return [];
      case 'reopen-leases':
        this.ledger.reopen(event.group);
        return [];
      case 'lease-voided':
        this.ledger.voided(event.node, event.grantsUpToMs, now);
        return [];
      case 'timeouts':
        if (this.node.raft.role === 'leader') this.limitLeases();
        return [];
    }
  }

  /** A new leader plans before it has applied its whole log. Earlier leaders may have used any times in there. */
  private limitLeases(): void {
    const { config, raft, replica } = this.node;
    let { state } = replica;
    let leaseMs = state.timing?.longestLeaseMs ?? config.timeouts.leaseMs;
    for (const command of commandsIn(raft.entriesAfter(replica.appliedIndex))) {
      if (!CHANGES_TIMEOUTS.includes(command.kind)) continue;
      state = apply(state, 0, command).state;
      leaseMs = Math.max(leaseMs, state.timing?.longestLeaseMs ?? 0);
    }
    const { timing } = replica.state;
    const isSteady = state.timing === timing && timing !== null && nextStep(timing) === null;
    const { clockDrift, shortWaitMs } = config.timeouts;
    this.ledger.limit({ leaseMs, clockDrift, shortWaitMs: isSteady ? shortWaitMs : undefined });
  }

  private grant({ round, receivedMs }: Waiting, now: Millis): Effect {
    // The planner may have given a group away during the quorum round.
    const refused = this.refusals(round);
    const without = new Set(refused.map(({ group }) => group));
    for (const [group, epoch] of round.subjects) {
      if (!without.has(group)) this.ledger.granted(group, epoch, receivedMs);
    }
    return this.reply(round, refused, this.waits(round, now));
  }

  private refusals(round: Round): Reply['refused'] {
    const { state } = this.node.replica;
    return round.subjects.flatMap(([group, epoch]) => {
      const may = this.ledger.mayGrant(group, epoch, state, round.from);
      return may.ok ? [] : { group, ...may.error };
    });
  }

  /** Tells a new owner how long its predecessor may still be visible. The figure in `assign` is older. */
  private waits({ subjects }: Round, now: Millis): Reply['waits'] {
    return subjects.flatMap(([name, epoch]) => {
      const group = groupOf(this.node.replica.state, name);
      if (group?.phase !== 'taking-over' || group.epoch !== epoch) return [];
      return [[name, this.ledger.predecessorsMs(group, now)] as const];
    });
  }

  private reply(round: Round, refused: Reply['refused'], waits: Reply['waits']): Effect {
    const { from: to, to: from, requestId, incarnation } = round;
    const { leaseMs, teardownMs } = this.node.config.timeouts;
    const head = { from, to, requestId, incarnation, terms: { leaseMs, teardownMs } };
    return { kind: 'send', message: { kind: 'lease-round-reply', ...head, refused, waits } };
  }

  private refuseAll(round: Round): Effect {
    const refused = round.subjects.map(([group]) => ({
      group,
      code: 'NOT_LEADER',
      newestEpoch: 0,
    }));
    return this.reply(round, refused, []);
  }
}
