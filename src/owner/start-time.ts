/**
 * Finds out how long a start needs, when its timeout is too short.
 *
 * The planner prefers nodes that have not failed. So if a group comes back to a node after a timeout, no node did
 * better, and waiting costs nothing. The node doubles the timeouts for each of its attempts. The start that then
 * succeeds gives the figure for the operator.
 */
import type { ResourceDefinition } from '../cluster/definition.ts';
import { lookup } from '../cluster/queries.ts';
import type { GroupState } from '../cluster/state.ts';
import type { Millis } from '../lib/ids.ts';

const MOST_DOUBLINGS = 5;
/** A timeout is not raised beyond this. */
const LONGEST_MS: Millis = 3_600_000;
/** The next start may be slower than the measured one. */
const MARGIN = 1.5;

/** The resources with the start timeouts of the group's current epoch. */
export function withTimeToStart(
  resources: readonly ResourceDefinition[],
  { failures, failedStarts, owner }: GroupState,
): readonly ResourceDefinition[] {
  if (owner === null || failures.at(-1)?.code !== 'START_TIMED_OUT') return resources;
  // The group forgets a failure after minutes, and a round of slow starts can take longer.
  const factor = 2 ** Math.min(lookup(failedStarts, owner) ?? 0, MOST_DOUBLINGS);
  return resources.map((resource) => {
    const raisedMs = Math.min(resource.startTimeoutMs * factor, LONGEST_MS);
    return { ...resource, startTimeoutMs: Math.max(resource.startTimeoutMs, raisedMs) };
  });
}

/** `quietMs` is the longest time without progress in a start that succeeded. */
export function timeThatSuffices(quietMs: Millis): string {
  const seconds = (ms: Millis) => `${Math.ceil(ms / 1_000)}s`;
  return `${seconds(quietMs)} would have sufficed; set start-timeout: ${seconds(quietMs * MARGIN)}`;
}
