/** Checks an operator's move. The asked node checks it for a quick answer, and the leader checks it again. */
import { groupOf, inMaintenance, memberOf, modeOf } from '../cluster/queries.ts';
import type { ClusterState } from '../cluster/state.ts';
import type { View } from '../detector/view.ts';
import type { GroupId, Millis, NodeId } from '../lib/ids.ts';
import type { ProblemCode } from '../lib/problems.ts';
import { failure, type Result, success } from '../lib/result.ts';
import { explain, ranking } from './placement.ts';
import { whyRestartIsUnsafe } from './unsafe-restart.ts';

export type MoveRefused = { readonly code: ProblemCode; readonly detail: string };

export type MoveQuestion = {
  readonly state: ClusterState;
  /** With the asking node in it (`withSelf`). Its reports must cover `withTiedGroups`. */
  readonly view: View;
  /** As the planner has it: what is allowed here must not be refused there. */
  readonly maxPreflightAgeMs: Millis;
};

/** Whether the group is on this node and stays there, or is on its way to it. A move then has nothing to order. */
export function isAtOrBoundFor(state: ClusterState, group: GroupId, node: NodeId): boolean {
  const known = groupOf(state, group);
  if (known === null || modeOf(state, known) === 'standby') return false;
  const isLeaving = known.phase === 'releasing' || known.owner === null;
  return (isLeaving ? known.releaseTo : known.owner) === node;
}

/** `to` null: anywhere else. Answers where it would go. */
export function canMove(
  { state, view, maxPreflightAgeMs }: MoveQuestion,
  group: GroupId,
  to: NodeId | null,
): Result<NodeId, MoveRefused> {
  const known = groupOf(state, group);
  if (known === null) return failure({ code: 'UNKNOWN_GROUP', detail: `group ${group}` });
  if (to !== null && memberOf(state, to) === null) {
    return failure({ code: 'UNKNOWN_NODE', detail: `node ${to}` });
  }
  if (known.owner !== null && known.owner === to) {
    return failure({ code: 'ALREADY_OWNER', detail: `${to} owns ${group}` });
  }
  if (inMaintenance(state, known)) return failure({ code: 'IN_MAINTENANCE', detail: group });
  if (modeOf(state, known) === 'standby') return failure({ code: 'GROUP_STANDBY', detail: group });
  if (known.phase !== 'serving' && known.phase !== 'taking-over') {
    return failure({ code: 'WRONG_PHASE', detail: `${group} is ${known.phase}` });
  }
  const unsafe = whyRestartIsUnsafe(state, known);
  if (unsafe !== null) return failure({ code: 'RESTART_UNSAFE', detail: unsafe });
  const candidates = ranking({
    state,
    view,
    group: known,
    maxPreflightAgeMs,
    first: to,
    isPlanned: true,
  });
  const others = candidates.filter(({ node }) => node !== known.owner);
  const asked = to === null ? others : others.filter(({ node }) => node === to);
  const [best] = asked;
  return best?.eligible === true
    ? success(best.node)
    : failure({ code: 'NODE_NOT_ELIGIBLE', detail: explain(asked) });
}
