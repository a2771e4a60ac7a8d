/** The first line of a plan. It says what the clients would experience, and begins with the worst. */
import { groupOf, modeOf } from '../../cluster/queries.ts';
import type { ClusterState, GroupState } from '../../cluster/state.ts';
import { allVolumes } from '../../cluster/volume-queries.ts';
import type { GroupId, NodeId } from '../../lib/ids.ts';

type Prediction = {
  readonly before: ClusterState;
  readonly after: ClusterState;
  /** Where each group would run in the end; null: nowhere. */
  readonly owners: Readonly<Record<GroupId, NodeId | null>>;
  /** The warning of the node on which a group would run. Null: it has none. */
  readonly warningFor: (group: GroupState) => string | null;
  readonly hasSteps: boolean;
};

const FATES = [
  'would not be served',
  'may not be served, because the next owner has a warning',
  'would be served again after an unplanned outage',
  'would be served again after a planned interruption',
  'would be stopped on purpose',
  'would start',
] as const;
const [DOWN, DOUBTFUL, FAILED_OVER, MOVED, STOPPED, STARTED] = FATES;
const MOST_NAMED = 3;

export function summaryOf(prediction: Prediction): string {
  const { after, hasSteps } = prediction;
  const fates = Map.groupBy(Object.values(after.groups), (group) => fateOf(prediction, group));
  const unmounted = allVolumes(after)
    .filter(({ members }) => members.length === 0)
    .map(({ definition }) => `volume ${definition.volume} would be mounted nowhere`);
  const ofGroups = FATES.flatMap((fate) => {
    const names = fates.get(fate)?.map(({ definition }) => definition.group);
    if (names === undefined) return [];
    return `${names.length > MOST_NAMED ? `${names.length} groups` : names.join(', ')} ${fate}`;
  });
  const calm = hasSteps ? 'no group would be interrupted' : 'nothing would happen';
  return [...ofGroups, ...unmounted].join('; ') || calm;
}

/** Null: the group would stay where it is. */
function fateOf({ before, after, owners, warningFor }: Prediction, group: GroupState) {
  const name = group.definition.group;
  if (owners[name] === null) return modeOf(after, group) === 'standby' ? STOPPED : DOWN;
  const earlier = groupOf(before, name);
  if (earlier?.epoch === group.epoch) return null;
  if (warningFor(group) !== null) return DOUBTFUL;
  if (earlier?.owner === null) return STARTED;
  const hasFailed = group.failures.some(({ epoch }) => epoch === earlier?.epoch);
  return group.reason === 'failover' || hasFailed ? FAILED_OVER : MOVED;
}
