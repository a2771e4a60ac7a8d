/**
 * Checks a new role before `set-role` is proposed. All committed roles count, even if Raft's configuration has not
 * followed them yet. The leader checks again before each change.
 */
import type { MemberRole } from '../../cluster/command.ts';
import { whyLegIsNeeded } from '../../cluster/mirror.ts';
import { memberOf, membersInOrder, whyLegKeepsMember } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { failure, type Result, success } from '../../lib/result.ts';
import { isMajority } from './plan-membership.ts';

export type RoleRefused = {
  readonly code: Extract<
    ProblemCode,
    'UNKNOWN_NODE' | 'LAST_VOTER' | 'MIRROR_LAST_LEG' | 'WOULD_LOSE_QUORUM'
  >;
  readonly detail: string;
};

/** `alive` with the asking node in it. */
export function canSetRole(
  state: ClusterState,
  alive: ReadonlySet<NodeId>,
  node: NodeId,
  role: MemberRole,
): Result<null, RoleRefused> {
  if (memberOf(state, node) === null) {
    return failure({ code: 'UNKNOWN_NODE', detail: `node ${node}` });
  }
  // An invitation alone must not take the last leg from a node that still works.
  const whyKept = alive.has(node) ? whyLegIsNeeded : whyLegKeepsMember;
  const leg = role === 'leaving' ? whyKept(state, node) : null;
  if (leg !== null) return failure({ code: 'MIRROR_LAST_LEG', detail: leg });
  const voters = membersInOrder(state)
    .filter((member) => (member.member.node === node ? role : member.role) === 'voter')
    .map((member) => member.member.node);
  if (voters.length === 0) return failure({ code: 'LAST_VOTER', detail: `node ${node}` });
  if (isMajority(voters, alive)) return success(null);
  const heard = voters.filter((voter) => alive.has(voter));
  const detail = `${heard.length} of the ${voters.length} remaining voters are alive`;
  return failure({ code: 'WOULD_LOSE_QUORUM', detail: `${detail}: ${heard.join(', ') || 'none'}` });
}
