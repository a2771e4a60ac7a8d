/**
 * The last look at an assignment, which keeps `apart` and the capacities while groups change places. The replicas that
 * yield (`yielding.ts`) stop first, so the group never shares the node with them, not even for a moment.
 */
import { groupOf, modeOf } from '../cluster/queries.ts';
import { hasReadReplica } from '../cluster/read-replica.ts';
import type { GroupState } from '../cluster/state.ts';
import type { GroupId, Millis, NodeId } from '../lib/ids.ts';
import { type Decision, release, type Wait, waiting } from './decision.ts';
import { rivalsOf } from './neighbours.ts';
import { ageOf, type PlannerInput } from './planner-input.ts';
import { groupsInTheWay, yieldsTo } from './yielding.ts';

/** Enough for a node to check its eligibility again, and for the first pauses between retries. */
const RETURN_MS: Millis = 10_000;

/** The assignment must wait, and these other groups are released meanwhile. */
export type Way = {
  readonly wait: Wait;
  readonly releases: readonly (readonly [GroupId, Decision])[];
};

/** The groups that this plan has not reached yet, and what it would decide for one of them now. */
type Later = {
  readonly names: () => readonly GroupId[];
  readonly plan: (group: GroupState) => Decision;
};

/** Null: nothing is in the way of the decision. */
export function makeWay(
  input: PlannerInput,
  group: GroupState,
  decision: Decision,
  later: Later,
): Way | null {
  const node = nodeOf(decision);
  if (node === null) return null;
  const placed = placedMeanwhile(input, group) ?? placedLater(input, group, node, later);
  if (placed !== undefined)
    return { wait: waiting('WAITS_FOR_GROUP', `${placed} is being placed`), releases: [] };
  const returning = waitForReturn(input, group, node);
  if (returning !== null) return { wait: returning, releases: [] };
  // A replica that is only on its way to the node will be placed anew.
  const running = groupsInTheWay(input.state, group, node).filter(({ owner }) => owner === node);
  if (running.length === 0) return null;
  const names = running.map(({ definition }) => definition.group).join(', ');
  const by = `the cluster, because a read replica makes way for ${group.definition.group}`;
  return {
    wait: waiting('WAITS_FOR_GROUP', `${names} must stop on ${node} first`),
    releases: running
      .filter(({ phase }) => phase !== 'releasing')
      .map((replica) => [replica.definition.group, release(replica, null, 'move', by)]),
  };
}

/** A group that restarts, or tries again, leaves its node for a moment. A replica there would only make that longer. */
function waitForReturn(input: PlannerInput, replica: GroupState, node: NodeId): Wait | null {
  const { state, now } = input;
  for (const rival of rivalsOf(state, replica)) {
    if (rival.owner !== null || rival.previousOwner !== node) continue;
    if (modeOf(state, rival) === 'standby' || !yieldsTo(state, replica, rival)) continue;
    const { group: name } = rival.definition;
    const untilMs = ageOf(input, name).changedMs + RETURN_MS;
    if (now < untilMs) return waiting('WAITS_FOR_GROUP', `${name} may return to ${node}`, untilMs);
  }
  return null;
}

/** A replica is placed early if another group needs it. It must not take back the node that it has just left. */
function placedLater(
  { state }: PlannerInput,
  replica: GroupState,
  node: NodeId,
  later: Later,
): GroupId | undefined {
  if (!hasReadReplica(replica.definition)) return undefined;
  return later.names().find((name) => {
    const group = groupOf(state, name);
    return group !== null && yieldsTo(state, replica, group) && nodeOf(later.plan(group)) === node;
  });
}

function nodeOf(decision: Decision): NodeId | null {
  return decision.kind === 'propose' && decision.command.kind === 'assign'
    ? decision.command.node
    : null;
}

/** The state does not show an assignment that is in flight. It may take the very node that this group would get. */
function placedMeanwhile(
  { state, inFlight }: PlannerInput,
  group: GroupState,
): GroupId | undefined {
  const rivals = rivalsOf(state, group);
  if (rivals.length === 0 && !hasReadReplica(group.definition)) return undefined;
  const assigned = [...inFlight].flatMap((key) => /^assign:(.+)/.exec(key)?.[1] ?? []);
  return assigned.find((name) => {
    const other = groupOf(state, name);
    return other !== null && (rivals.includes(other) || yieldsTo(state, group, other));
  });
}
