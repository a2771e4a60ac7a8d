/**
 * The leader completes a change of the timeouts, step by step (`cluster/timing.ts`).
 *
 * Before each step, it uses the current revision for longer than any lease lasts. By then the connected
 * nodes have applied that revision, and every lease of an earlier revision is over.
 */
import { nextStep } from '../../cluster/timing.ts';
import type { Millis } from '../../lib/ids.ts';
import { Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

export class TimeoutsChanger extends Part<'replica' | 'raft' | 'ledger'> {
  /** Since when this node has led with this revision, or has last asked for the next one. */
  private used = { term: 0, revision: 0, sinceMs: 0 };

  get nextDeadlineMs(): Millis {
    const { raft, replica, ledger } = this.node;
    const { timing } = replica.state;
    if (raft.role !== 'leader' || replica.appliedTerm !== raft.term) return Infinity;
    if (timing === null || nextStep(timing) === null) return Infinity;
    return this.isUsed ? this.used.sinceMs + ledger.longestLeaseMs : 0;
  }

  private get isUsed(): boolean {
    const { raft, replica } = this.node;
    return this.used.term === raft.term && this.used.revision === replica.state.timing?.revision;
  }

  step(_: OfKind<NodeEvent, 'deadline'>, now: Millis): readonly Effect[] {
    const { timing } = this.node.replica.state;
    if (timing === null || now < this.nextDeadlineMs) return [];
    const { isUsed } = this;
    const { term } = this.node.raft;
    this.used = { term, revision: timing.revision, sinceMs: now };
    if (!isUsed) return [];
    const command = { kind: 'advance-timeouts', expectedRevision: timing.revision } as const;
    const asker = { kind: 'planner', key: command.kind, term } as const;
    return [{ kind: 'submit', asker, command, deadlineMs: now + this.node.ledger.longestLeaseMs }];
  }
}
