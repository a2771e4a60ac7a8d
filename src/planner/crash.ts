/**
 * Whether the owner of a replicated database gives the group up when its primary has crashed. A promotion is quicker
 * than a crash recovery, but only if the leader assigns the group at once. In doubt, the owner restarts in place.
 */
import { policyOf } from '../cluster/policy.ts';
import { inMaintenance } from '../cluster/queries.ts';
import { waitForNeededGroups } from './constraints.ts';
import { followersOf } from './neighbours.ts';
import { type Candidate, type PlacementQuestion, ranking } from './placement.ts';

export function failsOverAfterCrash(question: PlacementQuestion): boolean {
  const { state, group } = question;
  const { definition, failures } = group;
  const policy = policyOf(definition);
  // The failure would lengthen a backoff, or use up a failover that a later fault may need.
  if (failures.length > 0 || policy.failovers.count !== null) return false;
  if (waitForNeededGroups(state, group) !== null) return false;
  // Other groups would hold it back, or would have to move too.
  if (policy.with.length > 0 || followersOf(state, definition.group).length > 0) return false;
  return successors(question).some(({ quarantined }) => !quarantined);
}

/** Whether the other leg can take the group, perhaps after a pause. */
export function hasSuccessor(question: PlacementQuestion): boolean {
  return successors(question).length > 0;
}

function successors(question: PlacementQuestion): readonly Candidate[] {
  const { state, group } = question;
  if (inMaintenance(state, group)) return [];
  return ranking({ ...question, isPlanned: true }).filter(
    ({ node, eligible }) => eligible && node !== group.owner,
  );
}
