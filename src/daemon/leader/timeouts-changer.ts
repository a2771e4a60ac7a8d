/**
 * The leader completes a change of the timeouts, step by step (`cluster/timing.ts`).
 *
 * Before each step, it uses the current revision for longer than any lease lasts. By then the connected
 * nodes have applied that revision, and every lease of an earlier revision is over.
 */
import { nextStep } from '../../cluster/timing.ts';
import type { LeaseLedger } from '../../lease/lease-ledger.ts';
import type { Millis } from '../../lib/ids.ts';
import type { NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

export class TimeoutsChanger {
  private readonly node: NodeContext;
  private readonly ledger: LeaseLedger;
  /** Since when this node has led with this revision, or has last asked for the next one. */
  private used = { term: 0, revision: 0, sinceMs: 0 };

  constructor(node: NodeContext, ledger: LeaseLedger) {
    this.node = node;
    this.ledger = ledger;
  }

  /** The changer needs no deadline of its own, because each heartbeat brings one. */
  step(_: OfKind<NodeEvent, 'deadline'>, now: Millis): readonly Effect[] {
    const { role, term } = this.node.raft;
    const { state, appliedTerm } = this.node.replica;
    if (role !== 'leader' || appliedTerm !== term || state.timing === null) return [];
    const { revision } = state.timing;
    if (this.used.term !== term || this.used.revision !== revision)
      this.used = { term, revision, sinceMs: now };
    const { longestLeaseMs } = this.ledger;
    if (now - this.used.sinceMs < longestLeaseMs || nextStep(state.timing) === null) return [];
    this.used.sinceMs = now;
    const command = { kind: 'advance-timeouts', expectedRevision: revision } as const;
    const asker = { kind: 'planner', key: command.kind, term } as const;
    return [{ kind: 'submit', asker, command, deadlineMs: now + longestLeaseMs }];
  }
}
