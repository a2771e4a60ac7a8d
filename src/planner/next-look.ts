/**
 * Says when the planner runs again if no event comes. Events start a plan at once, and most waits name their end.
 *
 * Some changes bring no event. So the planner runs again soon while a node is suspect, a group is frozen,
 * or a wait names no time.
 */

import { groupCount } from '../cluster/queries.ts';
import { soonMs } from '../cluster/timing.ts';
import { beatsBetweenLooks } from '../detector/group-status.ts';
import type { GroupId, Millis } from '../lib/ids.ts';
import type { PlannerInput, PlannerOutput, Waiting } from './planner.ts';

/** Heartbeats between two whole plans while nothing happens. */
const STEADY_BEATS = 8;

/** Waits that only a command ends. */
const BY_COMMAND: readonly string[] = ['GROUP_STANDBY', 'IN_MAINTENANCE', 'LEASE_EXTENDED'];

export function waitsForCommand({ code, untilMs }: Waiting): boolean {
  return untilMs === null && BY_COMMAND.includes(code);
}

/** The latest time for the next plan over all groups, after such a plan. */
export function nextWholePlanMs({ now, state, timeouts, appliedOwnTerm }: PlannerInput): Millis {
  if (!appliedOwnTerm) return now;
  return now + beatsBetweenLooks(STEADY_BEATS, groupCount(state), timeouts) * timeouts.heartbeatMs;
}

/** When the groups of this plan need the next one. Infinity: only after an event. */
export function nextLookMs(input: PlannerInput, output: PlannerOutput): Millis {
  const { now, timeouts } = input;
  const againMs = now + soonMs(timeouts);
  if (!isTold(input, output)) return againMs;
  let nextMs = Infinity;
  for (const wait of output.waiting) {
    const { untilMs } = wait;
    if (!waitsForCommand(wait))
      nextMs = Math.min(nextMs, untilMs !== null && untilMs > now ? untilMs : againMs);
  }
  return nextMs;
}

export function frozenGroups({ view }: PlannerInput): readonly GroupId[] {
  const reported = Object.values(view.nodes).flatMap(({ groups }) => groups);
  return reported.flatMap(({ group, state }) => (state === 'frozen' ? group : []));
}

/** Whether every change of the plan comes with an event or at a known time. */
function isTold(input: PlannerInput, output: PlannerOutput): boolean {
  return (
    input.appliedOwnTerm &&
    output.proposals.length + output.refused.length === 0 &&
    Object.values(input.view.nodes).every(({ state }) => state !== 'suspect') &&
    frozenGroups(input).length === 0
  );
}
