/**
 * Remembers when each group was last known to be served, from what its owner reports. It decides nothing.
 *
 * A report that the group serves holds until the last sign of life of the daemon that has sent it. When the report
 * changes, or a new daemon replaces it, the sign of life before that change is the last one that counts.
 *
 * A daemon that has hung may repeat its old report before it notices that its lease is over. So the first signs of life
 * after a long silence do not count.
 *
 * It keeps nothing on disk. So a daemon that started during an outage does not know when the outage began.
 */
import type { DerivedTimeouts } from '../../cluster/timing.ts';
import { stallOf } from '../../detector/reach.ts';
import type { View } from '../../detector/view.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../../lib/ids.ts';

/** `untilMs` is null while the owner's newest report says that it serves. */
type Service = { readonly node: NodeId; readonly epoch: Epoch; readonly untilMs: Millis | null };

/** A node was silent from `fromMs` on. Its signs of life count again after `doubtedUntilMs`. */
type Silence = { readonly fromMs: Millis; readonly doubtedUntilMs: Millis };

export class LastServed {
  private readonly services = new Map<GroupId, Service>();
  /** The last long silence of each node. */
  private readonly silences = new Map<NodeId, Silence>();

  /** A node shows life now, and did so last at `lastMs`. */
  noteSign(
    node: NodeId,
    lastMs: Millis,
    now: Millis,
    { silenceMs, heartbeatMs }: DerivedTimeouts,
  ): void {
    if (now - lastMs < silenceMs) return;
    this.silences.set(node, {
      fromMs: this.trusted(node, lastMs),
      doubtedUntilMs: now + 2 * heartbeatMs,
    });
  }

  /**
   * Follows a change in the reports about `groups`, or about all groups.
   * @param view has the reports about these groups after the change
   * @param heardMs gives a node's last sign of life before the change
   */
  follow(
    view: View,
    groups: readonly GroupId[] | undefined,
    heardMs: (node: NodeId) => Millis,
  ): void {
    const served = new Set<GroupId>();
    for (const { node, groups: reports } of Object.values(view.nodes)) {
      for (const { group, epoch, state } of reports) {
        const isOutdated = epoch < (this.services.get(group)?.epoch ?? 0);
        if (isOutdated || state !== 'serving' || stallOf(view, group, node) !== undefined) continue;
        this.services.set(group, { node, epoch, untilMs: null });
        served.add(group);
      }
    }
    for (const group of groups ?? this.services.keys()) {
      const service = this.services.get(group);
      if (service?.untilMs === null && !served.has(group))
        this.services.set(group, {
          ...service,
          untilMs: this.trusted(service.node, heardMs(service.node)),
        });
    }
  }

  /** When the group was last known to be served in this epoch. Null: this daemon has not seen that. */
  lastMs(group: GroupId, epoch: Epoch, heardMs: (node: NodeId) => Millis): Millis | null {
    const service = this.services.get(group);
    if (service?.epoch !== epoch) return null;
    return service.untilMs ?? this.trusted(service.node, heardMs(service.node));
  }

  /** The newest sign of life that counts, up to the one at `signMs`. */
  private trusted(node: NodeId, signMs: Millis): Millis {
    const silence = this.silences.get(node);
    if (silence === undefined || signMs > silence.doubtedUntilMs) return signMs;
    return Math.min(signMs, silence.fromMs);
  }
}
