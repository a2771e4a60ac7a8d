/**
 * The leader commits what time makes true: it forgets old failures and losses, clears expired location preferences,
 * and raises the feature level. A new leader counts ages from its election.
 */

import type { CommandOf } from '../cluster/command.ts';
import { commonLevel, FEATURE_LEVEL } from '../cluster/level.ts';
import { policyOf } from '../cluster/policy.ts';
import { membersInOrder } from '../cluster/queries.ts';
import { nodeView } from '../detector/view.ts';
import type { Epoch, Millis } from '../lib/ids.ts';
import { lasts } from '../lib/problems.ts';
import type { Proposal } from './bootstrap.ts';
import { tendDisarmed } from './extension.ts';
import { QUARANTINE } from './placement.ts';
import { ageOf, groupsInFocus, type PlannerInput } from './planner-input.ts';

const BY = 'expiry';

export function housekeeping(input: PlannerInput): readonly Proposal[] {
  if (!input.appliedOwnTerm || input.state.clusterId === null) return [];
  const rising = input.state.level < FEATURE_LEVEL ? raiseLevel(input) : [];
  return [
    ...rising,
    ...forgetFailures(input),
    ...forgetLosses(input),
    ...expirePreferences(input),
    ...tendDisarmed(input),
  ];
}

/** Only when each member was heard and knows it: one that is silent may run the older release. */
function raiseLevel({ state, view }: PlannerInput): readonly Proposal[] {
  const announced = membersInOrder(state).map(({ member }) => {
    const seen = nodeView(view, member.node);
    return seen?.state === 'alive' ? seen.level : undefined;
  });
  const level = commonLevel(announced);
  return level > state.level ? [{ key: 'set-level', command: { kind: 'set-level', level } }] : [];
}

/** A failure that lasts is not forgotten by its own age, or the group would fail so again. */
function forgetFailures(input: PlannerInput): readonly Proposal[] {
  return groupsInFocus(input).flatMap(({ definition, failures }): Proposal[] => {
    if (failures.length === 0) return [];
    const { group } = definition;
    const { windowMs } = policyOf(definition).failovers;
    const { failuresSinceMs } = ageOf(input, group);
    const passing = failures.flatMap(({ epoch, code }, at) =>
      lasts(code) ? [] : [{ epoch, sinceMs: failuresSinceMs[at] }],
    );
    return forgetOld(`forget:${group}`, { kind: 'group', group }, passing, input.now - windowMs);
  });
}

function forgetLosses({ state, now, nodeAges = {} }: PlannerInput): readonly Proposal[] {
  return membersInOrder(state).flatMap(({ member: { node }, losses }): Proposal[] => {
    const since = Object.hasOwn(nodeAges, node) ? (nodeAges[node] ?? []) : [];
    const dated = losses.map((epoch, at) => ({ epoch, sinceMs: since[at] }));
    const beforeMs = now - QUARANTINE.windowMs;
    return forgetOld(`forget-node:${node}`, { kind: 'node', node }, dated, beforeMs);
  });
}

function forgetOld(
  key: string,
  subject: CommandOf<'forget-failures'>['subject'],
  all: readonly { readonly epoch: Epoch; readonly sinceMs: Millis | undefined }[],
  beforeMs: Millis,
): Proposal[] {
  const throughEpoch = all.findLast(({ sinceMs = Infinity }) => sinceMs <= beforeMs)?.epoch;
  if (throughEpoch === undefined) return [];
  return [{ key, command: { kind: 'forget-failures', subject, throughEpoch, by: BY } }];
}

function expirePreferences(input: PlannerInput): readonly Proposal[] {
  const { wallMs = null } = input;
  if (wallMs === null) return [];
  return groupsInFocus(input).flatMap(
    ({ definition: { group }, locationPreference }): Proposal[] => {
      if (locationPreference === null || wallMs < locationPreference.expiresAtMs) return [];
      const command = { kind: 'clear-location-preference', group, by: BY } as const;
      return [{ key: `preference:${group}`, command }];
    },
  );
}
