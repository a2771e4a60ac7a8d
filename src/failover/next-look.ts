/**
 * Says when the planner runs again if no event comes. Events start a plan at once, and most waits name their end.
 *
 * Some changes bring no event. So the planner runs with every heartbeat while a node is suspect, a group is frozen,
 * or a wait names no time.
 */
import { groupCount } from '../cluster/queries.ts';
import { beatsBetweenLooks } from '../failure-detection/group-status.ts';
import type { Millis } from '../lib/ids.ts';
import type { PlannerInput, PlannerOutput } from './planner.ts';

/** Heartbeats between two looks while nothing happens. */
const CALM_BEATS = 8;

/** Waits that only a command ends. */
const BY_COMMAND: readonly string[] = ['GROUP_STANDBY', 'IN_MAINTENANCE', 'LEASE_EXTENDED'];

export function nextLookMs(input: PlannerInput, output: PlannerOutput): Millis {
  const { now, times } = input;
  const soonMs = now + times.heartbeatMs;
  if (!isTold(input, output)) return soonMs;
  let nextMs =
    now + beatsBetweenLooks(CALM_BEATS, groupCount(input.state), times) * times.heartbeatMs;
  for (const { code, untilMs } of output.waiting) {
    if (untilMs !== null) nextMs = Math.min(nextMs, untilMs > now ? untilMs : soonMs);
    else if (!BY_COMMAND.includes(code)) return soonMs;
  }
  return nextMs;
}

/** Whether every change of the plan comes with an event or at a known time. */
function isTold({ view, appliedOwnTerm }: PlannerInput, output: PlannerOutput): boolean {
  return (
    appliedOwnTerm &&
    output.proposals.length + output.refused.length === 0 &&
    Object.values(view.nodes).every(
      ({ state, groups }) => state !== 'suspect' && groups.every((one) => one.state !== 'frozen'),
    )
  );
}
