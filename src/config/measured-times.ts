/**
 * The rule behind `times: measured`: which delays the times must tolerate, given what the members observe.
 *
 * - The times tolerate three times the worst observed delay.
 * - They grow at once when a delay uses more than half of what they tolerate.
 * - They shrink only after a calm period, and by half at most. Shorter heartbeats then reveal shorter pauses.
 * - Many groups raise the lower limit.
 */

import { FEW_GROUPS, LEAST_HEARTBEAT_MS } from '../cluster/group-limit.ts';
import type { Delays } from '../cluster/timing.ts';
import { ASSUMED } from './times.ts';

export const MARGIN = 3;
const LEAST_MARGIN = 2;
/** A smaller gain is not worth a change. */
const WORTHWHILE = 0.75;

export const LEAST_DELAYS = ASSUMED.fast;
/** A slower member is faulty, and must not delay every failover without a limit. */
export const MOST_DELAYS: Delays = { latenessMs: 1_000, roundTripMs: 200, syncMs: 200 };

/** A witness answers no survey. It counts as a member that needs the profile `safe`. */
export const WITNESS_DELAYS: Delays = {
  latenessMs: ASSUMED.safe.latenessMs / MARGIN,
  roundTripMs: ASSUMED.safe.roundTripMs / MARGIN,
  syncMs: ASSUMED.safe.syncMs / MARGIN,
};

/**
 * 100 ms of lateness for each hundred groups, and at least 200 ms. The heartbeat interval is half of that, which
 * `groupsCarriedBy` asks for.
 */
export function leastDelaysFor(groups: number): Delays {
  if (groups <= FEW_GROUPS) return LEAST_DELAYS;
  return {
    ...LEAST_DELAYS,
    latenessMs: Math.max(2 * LEAST_HEARTBEAT_MS, Math.ceil(groups / 100) * 100),
  };
}

export function nextAssumed(
  assumed: Delays,
  observed: readonly Delays[],
  mayShrink: boolean,
  lowerLimit = LEAST_DELAYS,
): Delays {
  const next = (kind: keyof Delays): number => {
    const worst = Math.max(...observed.map((one) => one[kind]));
    const least = lowerLimit[kind];
    const needed = Math.min(MOST_DELAYS[kind], Math.max(least, Math.ceil(MARGIN * worst)));
    if (Math.max(least, LEAST_MARGIN * worst) > assumed[kind]) return needed;
    const shrinks = mayShrink && (needed === least || needed <= WORTHWHILE * assumed[kind]);
    return shrinks ? Math.max(needed, Math.ceil(assumed[kind] / 2)) : assumed[kind];
  };
  return {
    latenessMs: next('latenessMs'),
    roundTripMs: next('roundTripMs'),
    syncMs: next('syncMs'),
  };
}
