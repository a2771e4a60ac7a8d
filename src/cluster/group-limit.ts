/**
 * How many groups a cluster may have. A plan, a snapshot and the end of a common lease each cost work for all
 * groups, and delay the heartbeats. So more groups need longer times. `npm run bench -- groups` tries the limits.
 */
import type { Times, WantedTimes } from './timing.ts';

export const MOST_GROUPS = 1_000;
/** The profile `fast` carries this many. */
export const FEW_GROUPS = 100;
const GROUPS_PER_HEARTBEAT_MS = 2;

export function groupsCarriedBy({ heartbeatMs, leaseRenewMs }: Times): number {
  const carried = Math.floor(GROUPS_PER_HEARTBEAT_MS * Math.min(heartbeatMs, leaseRenewMs));
  return Math.min(MOST_GROUPS, Math.max(FEW_GROUPS, carried));
}

/** The detail of TOO_MANY_GROUPS, or null. Measured times grow with the groups, and unknown times may be measured. */
export function excessOfGroups(groups: number, wanted: WantedTimes | undefined): string | null {
  if (groups > MOST_GROUPS) return `${groups} groups, but a cluster carries at most ${MOST_GROUPS}`;
  if (wanted === undefined || wanted.measured !== null) return null;
  const most = groupsCarriedBy(wanted.times);
  return groups > most ? `${groups} groups, but these fixed times carry at most ${most}` : null;
}
