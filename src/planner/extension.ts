/**
 * The leader's rules for a group with an extended lease. It gets no new owner, which `cluster/apply/apply.ts` enforces.
 */

import { extensionOf } from '../cluster/queries.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import { nodeView } from '../detector/view.ts';
import type { Proposal } from './bootstrap.ts';
import { type Wait, waiting } from './decision.ts';
import type { PlannerInput } from './planner-input.ts';

/** Null: the lease is not extended. */
export function waitForExtension(state: ClusterState, group: GroupState): Wait | null {
  const extension = extensionOf(state, group);
  if (extension === null) return null;
  const holder = group.owner ?? group.previousOwner;
  if (extension.purpose === 'restart') {
    return waiting(
      'LEASE_EXTENDED',
      `the daemon on ${holder} is restarting, or has failed to restart; its long lease rules out a failover`,
    );
  }
  const remedy = `if that machine is off, run \`holdfast member confirm-off ${holder}\``;
  return waiting('LEASE_EXTENDED', `${holder} was disarmed and may still serve; ${remedy}`);
}

/** Ends a disarm that has expired, and reports each disarmed owner that is silent. */
export function tendDisarmed({ state, view, wallMs }: PlannerInput): readonly Proposal[] {
  if (state.disarmed === undefined) return [];
  const reports = Object.entries(state.extensions ?? {}).flatMap(([node, known]): Proposal[] => {
    const isOwner = () => Object.values(state.groups).some(({ owner }) => owner === node);
    const isSilent = nodeView(view, node)?.state === 'dead' && isOwner();
    if (isSilent === known.isSilent) return [];
    return [{ key: `silent:${node}`, command: { kind: 'owner-silent', node, isSilent } }];
  });
  const expiredByMs = wallMs ?? -Infinity;
  if (state.disarmed.expiresAtMs > expiredByMs) return reports;
  return [...reports, { key: 'arm', command: { kind: 'arm', expiredByMs, by: 'expiry' } }];
}
