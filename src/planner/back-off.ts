/**
 * A node on which a group has just failed does not get it back at once. The pause doubles with each failure there.
 * No code is exempt, so no rule of `long-back-off.ts` can make a group bounce. The first pause also gives the node
 * the time to check its eligibility again.
 *
 * The first try of a node never waits, so a failover loses no time.
 */

import type { GroupState } from '../cluster/state.ts';
import { OWNER_RESTARTED } from '../lib/give-back.ts';
import type { Millis, NodeId } from '../lib/ids.ts';
import { type Wait, waiting } from './decision.ts';
import { ageOf, type PlannerInput } from './planner-input.ts';

const PAUSE = { firstMs: 2_000, longestMs: 30_000 } as const;

/** From when the node may try again; null: it has not failed since the group last served well. */
export function nextTryMs(input: PlannerInput, group: GroupState, node: NodeId): Millis | null {
  const { failuresSinceMs, wellEpoch } = ageOf(input, group.definition.group);
  // A new daemon gives its groups back, and has had its pause. Only a daemon that keeps ending counts as failing.
  // After a primary's crash, the node has left the group to its standby, and has not tried a restart yet (`crash.ts`).
  const givenBack = group.failures.find(
    (failure) =>
      failure.node === node && [OWNER_RESTARTED, 'PRIMARY_CRASHED'].includes(failure.code),
  );
  const failedMs = group.failures.flatMap((failure, at) => {
    const counts = failure.node === node && failure.epoch > wellEpoch && failure !== givenBack;
    return counts ? (failuresSinceMs[at] ?? input.now) : [];
  });
  const lastMs = failedMs.at(-1);
  if (lastMs === undefined) return null;
  return lastMs + Math.min(PAUSE.firstMs * 2 ** (failedMs.length - 1), PAUSE.longestMs);
}

/** `untilMs`: only the leader knows it. */
export function waitForRetry({ failures }: GroupState, untilMs: Millis | null = null): Wait {
  const last = failures.at(-1);
  const why = `it has failed on ${last?.node} with ${last?.code}, and the leader backs off before it retries`;
  return waiting('RETRY_BACKS_OFF', why, untilMs);
}
