/**
 * Expiry of invitations. The state machine has no clock, so the leader judges it by its own wall clock.
 * A clock that is behind makes an invitation last longer, by an hour at most: an invitation from further
 * in the future counts as expired.
 */

import type { Command } from '../../cluster/command.ts';
import { invitationOf } from '../../cluster/queries.ts';
import type { ClusterState, Invitation } from '../../cluster/state.ts';
import type { Millis } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import type { Proposal } from '../../planner/bootstrap.ts';

const MOST_BEHIND_MS: Millis = 3_600_000;

function isExpired({ madeAtMs = -Infinity, expiresAtMs }: Invitation, wallMs: Millis): boolean {
  return wallMs >= expiresAtMs || wallMs < madeAtMs - MOST_BEHIND_MS;
}

/** INVITATION_EXPIRED for an admission that comes too late; null for any other command. */
export function lateAdmission(
  state: ClusterState,
  command: Command,
  wallMs: Millis,
): ProblemCode | null {
  if (command.kind !== 'admit-member' || command.invitation === null) return null;
  const invitation = invitationOf(state, command.invitation);
  return invitation !== null && isExpired(invitation, wallMs) ? 'INVITATION_EXPIRED' : null;
}

/** Revokes the expired invitations, so that their keys get no connection any more. */
export function expiredInvitations(state: ClusterState, wallMs: Millis): readonly Proposal[] {
  return state.invitations
    .filter((invitation) => isExpired(invitation, wallMs))
    .map(({ peerId }) => ({
      key: `revoke:${peerId}`,
      command: { kind: 'revoke-invitation', peerId, by: 'the leader: expired' },
    }));
}
