/**
 * Expiry of invitations. The state machine has no clock, so the leader judges it by its own wall clock.
 * A wrong clock makes an invitation last longer or shorter. It never admits a node without one.
 */

import type { Command } from '../../cluster/command.ts';
import { invitationOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import type { Proposal } from '../../failover/bootstrap.ts';
import type { Millis } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';

/** INVITATION_EXPIRED for an admission that comes too late; null for any other command. */
export function lateAdmission(
  state: ClusterState,
  command: Command,
  wallMs: Millis,
): ProblemCode | null {
  if (command.kind !== 'admit-member' || command.invitation === null) return null;
  const invitation = invitationOf(state, command.invitation);
  return invitation !== null && invitation.expiresAtMs <= wallMs ? 'INVITATION_EXPIRED' : null;
}

/** Revokes the expired invitations, so that their keys get no connection any more. */
export function expiredInvitations(state: ClusterState, wallMs: Millis): readonly Proposal[] {
  return state.invitations
    .filter(({ expiresAtMs }) => expiresAtMs <= wallMs)
    .map(({ peerId }) => ({
      key: `revoke:${peerId}`,
      command: { kind: 'revoke-invitation', peerId, by: 'the leader: expired' },
    }));
}
