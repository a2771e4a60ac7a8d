/**
 * Says when a group that has flushed may begin its planned stop.
 *
 * A group with `after` cannot start on its next owner before the groups that it names. If it stopped while one of them
 * still flushed, it would be down for that whole flush. So such groups serve until none of them flushes on this node.
 * Then a group lets those stop first that start after it. `planned-stop.ts` bounds both waits.
 */
import { policyOf } from '../../cluster/policy.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import type { GroupId } from '../../lib/ids.ts';
import { dependentsOf } from '../../planner/neighbours.ts';

/** How far a group on this node has come on its way down. */
export type Departure = 'flushing' | 'awaits-turn' | 'stopping';

export function groupsWhoseTurnItIs(
  state: ClusterState,
  departures: ReadonlyMap<GroupId, Departure>,
): readonly GroupId[] {
  const groupsIn = (wanted: Departure) =>
    [...departures].flatMap(([group, departure]) => (departure === wanted ? [group] : []));
  const isOrdered = (name: GroupId) => {
    const group = groupOf(state, name);
    if (group === null) return false;
    return policyOf(group.definition).after.length > 0 || dependentsOf(state, name).length > 0;
  };
  const isFlushPending = groupsIn('flushing').some(isOrdered);
  return groupsIn('awaits-turn').filter((name) => {
    if (isFlushPending && isOrdered(name)) return false;
    return !dependentsOf(state, name).some(({ definition }) => departures.has(definition.group));
  });
}
