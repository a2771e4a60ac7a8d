/**
 * Whether the owner of a replicated database gives the group up when its primary has crashed. A promotion is quicker
 * than a crash recovery, but only if the leader assigns the group at once. In doubt, the owner restarts in place.
 */
import { policyOf } from '../cluster/policy.ts';
import { inMaintenance } from '../cluster/queries.ts';
import { waitForNeededGroups } from './constraints.ts';
import { followersOf } from './neighbours.ts';
import { type PlacementQuestion, ranking } from './placement.ts';

export function failsOverAfterCrash(question: PlacementQuestion): boolean {
  const { state, group } = question;
  const { definition, failures } = group;
  const policy = policyOf(definition);
  // The failure would lengthen a backoff, or use up a failover that a later fault may need.
  if (failures.length > 0 || policy.failovers.count !== null) return false;
  // Other groups would hold it back, or would have to move too.
  if (policy.with.length > 0 || followersOf(state, definition.group).length > 0) return false;
  return hasSuccessor(question);
}

/** Whether the other leg would get the group after one more failure, perhaps after a pause. */
export function hasSuccessor(question: PlacementQuestion): boolean {
  const { state, group } = question;
  const { count } = policyOf(group.definition).failovers;
  if (count !== null && group.failures.length + 1 >= count) return false;
  if (inMaintenance(state, group) || waitForNeededGroups(state, group) !== null) return false;
  return ranking({ ...question, isPlanned: true }).some(
    ({ node, eligible, quarantined }) => eligible && !quarantined && node !== group.owner,
  );
}
