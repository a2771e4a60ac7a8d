/**
 * Decides whether a node that is alone voids its lease. It usually does, because the others may take its groups.
 *
 * A lease survives while one connection is left that is older than its request. If this machine was paused since, that
 * connection shows it as any other would: by the peer's clock, or by its end. So daemons may restart one right after
 * the other, as in a rolling upgrade.
 *
 * With two servers, each stop of the other one ends the last connection. So a leader first asks the witness. If a new
 * quorum round succeeds at once, no other leader has given a group away, and clients notice nothing.
 */
import type { Millis } from '../../lib/ids.ts';
import { Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

export class Isolation extends Part<'config' | 'witness' | 'pulse' | 'lease'> {
  nextDeadlineMs: Millis = Infinity;
  /** Raft has not answered the last read yet. That read proves nothing about a later loss. */
  private isAsking = false;

  step(
    event: OfKind<Effect, 'alone' | 'read-index'> | OfKind<NodeEvent, 'deadline'>,
    now: Millis,
  ): readonly Effect[] {
    switch (event.kind) {
      case 'alone':
        if (event.reconnectedMs !== undefined && !this.wasLeaseAskedBefore(event.reconnectedMs))
          return [];
        if (this.isAsking || !this.needsNoPeer) return this.isolated();
        this.isAsking = true;
        this.nextDeadlineMs = now + this.node.config.timeouts.shortWaitMs / 2;
        return [{ kind: 'quorum-round', asker: 'isolation', readId: 1 }];
      case 'read-index':
        this.isAsking = false;
        if (event.index === null) return this.isolated();
        this.nextDeadlineMs = Infinity;
        return [];
      case 'deadline':
        return now < this.nextDeadlineMs ? [] : this.isolated();
    }
  }

  private wasLeaseAskedBefore(atMs: Millis): boolean {
    const request = this.node.lease.oldestRequest;
    return request.kind === 'inherited' || (request.kind === 'made' && request.atMs < atMs);
  }

  private get needsNoPeer(): boolean {
    return this.node.witness.isVoter || this.node.pulse.servers.length === 1;
  }

  private isolated(): readonly Effect[] {
    this.nextDeadlineMs = Infinity;
    return [{ kind: 'isolated', why: 'the node has lost contact with the majority' }];
  }
}
