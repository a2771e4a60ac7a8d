/**
 * Decides whether the loss of the last connection voids this node's leases. It usually does, because the machine may
 * have been paused while the others took its groups.
 *
 * With two servers, each stop of the other one ends the last connection. So a leader first asks the witness. If a new
 * quorum round succeeds at once, no other leader has given a group away, and clients notice nothing.
 */
import type { Millis } from '../../lib/ids.ts';
import type { NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

/** Well within the 50 ms in which a thawed machine may still be visible (P4). */
const ROUND_LIMIT_MS: Millis = 20;
/** `Reads` counts up from 1, and `LeaseGranter` counts down from -1. */
const READ_ID = 0;

export class Isolation {
  nextDeadlineMs: Millis = Infinity;
  private readonly node: NodeContext;
  /** Raft has not answered the last read yet. That read proves nothing about a later loss. */
  private isAsking = false;

  constructor(node: NodeContext) {
    this.node = node;
  }

  step(
    event: OfKind<Effect, 'alone' | 'read-index'> | OfKind<NodeEvent, 'deadline'>,
    now: Millis,
  ): readonly Effect[] {
    switch (event.kind) {
      case 'alone':
        if (this.isAsking || !this.node.witness.isVoter) return this.isolated();
        this.isAsking = true;
        this.nextDeadlineMs = now + ROUND_LIMIT_MS;
        return [{ kind: 'raft', event: { kind: 'read', readId: READ_ID } }];
      case 'read-index':
        if (event.readId !== READ_ID) return [];
        this.isAsking = false;
        if (event.index === null) return this.isolated();
        this.nextDeadlineMs = Infinity;
        return [];
      case 'deadline':
        return now < this.nextDeadlineMs ? [] : this.isolated();
    }
  }

  private isolated(): readonly Effect[] {
    this.nextDeadlineMs = Infinity;
    return [{ kind: 'isolated', why: 'the connections to all peers were lost' }];
  }
}
