/** The leader's rules for a group with an extended lease. It gets no new owner, which `cluster/apply.ts` enforces. */

import { extensionOf } from '../cluster/queries.ts';
import type { GroupState } from '../cluster/state.ts';
import { nodeView } from '../failure-detection/view.ts';
import type { Proposal } from './bootstrap.ts';
import { type Wait, waiting } from './decision.ts';
import { groupsInFocus, type PlannerInput } from './planner-input.ts';

/** Null: the lease is not extended. */
export function waitForExtension(group: GroupState): Wait | null {
  const extension = extensionOf(group);
  if (extension === null) return null;
  const holder = group.owner ?? group.previousOwner;
  if (extension.purpose === 'restart') {
    return waiting(
      'LEASE_EXTENDED',
      `the daemon on ${holder} restarts, and its guardian keeps the group running`,
    );
  }
  const remedy = `if that machine is off, run \`holdfast arm --force --group ${group.definition.group}\``;
  return waiting('LEASE_EXTENDED', `${holder} was disarmed and may still serve; ${remedy}`);
}

/** Ends each disarm that has expired, and reports each disarmed owner that is silent. */
export function tendDisarmed(input: PlannerInput): readonly Proposal[] {
  const all = groupsInFocus(input).filter(({ disarmed }) => disarmed !== undefined);
  const reports = all.flatMap((group) => reportSilence(input, group));
  const expiredByMs = input.wallMs ?? -Infinity;
  const groups = all
    .filter(({ disarmed }) => (disarmed?.expiresAtMs ?? Infinity) <= expiredByMs)
    .map(({ definition }) => definition.group);
  if (groups.length === 0) return reports;
  return [
    ...reports,
    { key: 'arm', command: { kind: 'arm', groups, force: false, expiredByMs, by: 'expiry' } },
  ];
}

function reportSilence({ view }: PlannerInput, state: GroupState): Proposal[] {
  const { owner, epoch: expectedEpoch, definition } = state;
  const extension = extensionOf(state);
  if (owner === null || extension === null) return [];
  const isSilent = nodeView(view, owner)?.state === 'dead';
  if (isSilent === extension.isSilent) return [];
  const { group } = definition;
  return [
    { key: `silent:${group}`, command: { kind: 'owner-silent', group, expectedEpoch, isSilent } },
  ];
}
