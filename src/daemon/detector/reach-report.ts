/** Keeps the results of `detector/io/hello-rounds.ts` for this node's heartbeats. */
import { REACHES, type Reach } from '../../detector/client-network.ts';
import type { GroupId } from '../../lib/ids.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

export class ReachReport {
  private readonly known = new Map<GroupId, Reach>();

  step({ changes }: OfKind<NodeEvent, 'reach-changed'>): readonly Effect[] {
    for (const { group, reach } of changes) {
      if (reach === null) this.known.delete(group);
      else this.known.set(group, reach);
    }
    return changes.map(({ group }) => ({ kind: 'report-changed', group }));
  }

  /** Null: this node has no result for the group. */
  of(group: GroupId): Reach | null {
    return this.known.get(group) ?? null;
  }

  /** The same, as the field of a heartbeat. */
  fieldOf(group: GroupId): { readonly reach?: number } {
    const reach = this.of(group);
    return reach === null ? {} : { reach: REACHES.indexOf(reach) };
  }
}
