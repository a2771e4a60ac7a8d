/**
 * What the groups of this node wait for, for `status` and `why` on every node. No decision depends on it.
 *
 * Only the executor knows the deadline of an action, because progress moves it and a stall of the storage holds it.
 * So `liveness.ts` adds these waits to each heartbeat, and the driver sees only those of its peers.
 */
import type { OwnerWait } from '../../../detector/heartbeat.ts';
import type { GroupId, Millis } from '../../../lib/ids.ts';

/** A heartbeat is about this old when an operator reads it, so a shorter wait is probably over. */
const SHORTEST_WAIT_MS: Millis = 1_000;

/** One wait for each group: the one that has lasted longest. An action goes before the wait for an old lease. */
export function longestWaits(
  actions: readonly OwnerWait[],
  oldLeases: readonly OwnerWait[],
): readonly OwnerWait[] {
  const byGroup = new Map<GroupId, OwnerWait>();
  for (const wait of [...actions.toSorted((a, b) => b.lastedMs - a.lastedMs), ...oldLeases])
    if (wait.lastedMs >= SHORTEST_WAIT_MS && !byGroup.has(wait.group))
      byGroup.set(wait.group, wait);
  return [...byGroup.values()];
}
