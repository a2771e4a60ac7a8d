/**
 * Has this node's addresses announced again when a former owner may have taken their clients back.
 *
 * A thawed machine answers for its old addresses until it learns of its successor (docs/reference/guarantees.md, P4). A
 * client that hears such an answer keeps the wrong MAC address, and the next regular announcement may be a minute away.
 * So this node announces at two moments:
 *
 * - A peer returns. The announcements go on for some seconds, which outlasts its answers.
 * - The lease of a dark predecessor ends. That machine may have thawed without reaching any node.
 */
import { groupOf } from '../../cluster/queries.ts';
import type { Millis } from '../../lib/ids.ts';
import { Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type ReannouncerEvent = OfKind<Effect, 'node-changed' | 'applied'> | OfKind<NodeEvent, 'deadline'>;

export class Reannouncer extends Part<'config' | 'groups'> {
  /** When the last lease of a dark predecessor ends. Null: all have ended. */
  private oldLeaseEndsMs: Millis | null = null;

  step(event: ReannouncerEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'node-changed':
        return event.state === 'alive' ? this.announce() : [];
      case 'applied':
        this.noteShortWait(event, now);
        return [];
      case 'deadline':
        if (now < this.nextDeadlineMs) return [];
        this.oldLeaseEndsMs = null;
        return this.announce();
    }
  }

  get nextDeadlineMs(): Millis {
    return this.oldLeaseEndsMs ?? Infinity;
  }

  private noteShortWait({ envelope, before, after }: OfKind<Effect, 'applied'>, now: Millis): void {
    const { command } = envelope;
    if (command.kind !== 'assign' || after === before) return;
    const group = groupOf(after, command.group);
    if (group?.owner !== this.node.config.node || group.shortWaitMs === undefined) return;
    this.oldLeaseEndsMs = Math.max(this.oldLeaseEndsMs ?? now, now + group.leaseRemainderMs);
  }

  private announce(): readonly Effect[] {
    return this.node.groups.runsAny ? [{ kind: 'announce-addresses' }] : [];
  }
}
