/**
 * How many groups a cluster may have. A whole plan, a snapshot and a lapse of the lease each cost work for all
 * groups, and delay the heartbeats. So more groups need longer times.
 *
 * `npm run bench -- groups` and `test/lab/many-addresses.long.test.ts` try the limits.
 */
import type { Millis } from '../lib/ids.ts';
import type { Times, WantedTimes } from './timing.ts';

export const MOST_GROUPS = 1_000;
/** Any times carry this many. With `fast`, a slow machine did not recover from the lapse of 100 leases. */
export const FEW_GROUPS = 30;
/** More groups need at least this heartbeat interval. */
export const LEAST_HEARTBEAT_MS: Millis = 100;
const GROUPS_PER_HEARTBEAT_MS = 2;

export function groupsCarriedBy({ heartbeatMs, leaseRenewMs }: Times): number {
  const intervalMs = Math.min(heartbeatMs, leaseRenewMs);
  if (intervalMs < LEAST_HEARTBEAT_MS) return FEW_GROUPS;
  return Math.min(MOST_GROUPS, Math.floor(GROUPS_PER_HEARTBEAT_MS * intervalMs));
}

/** The detail of TOO_MANY_GROUPS, or null. Measured times grow with the groups, and unknown times may be measured. */
export function excessOfGroups(groups: number, wanted: WantedTimes | undefined): string | null {
  if (groups > MOST_GROUPS) return `${groups} groups, but a cluster carries at most ${MOST_GROUPS}`;
  if (wanted === undefined || wanted.measured !== null) return null;
  const most = groupsCarriedBy(wanted.times);
  return groups > most ? `${groups} groups, but these fixed times carry at most ${most}` : null;
}
