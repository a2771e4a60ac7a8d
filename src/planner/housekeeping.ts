/**
 * The leader commits what time makes true: it forgets old failures and losses, clears expired location preferences,
 * and raises the feature level. A new leader counts ages from its election.
 */
import { FEATURE_LEVEL } from '../cluster/level.ts';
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
  const members = membersInOrder(state);
  const ready = members.every(({ member }) => {
    const seen = nodeView(view, member.node);
    return seen?.state === 'alive' && (seen.level ?? 0) >= FEATURE_LEVEL;
  });
  if (!ready || members.length === 0) return [];
  return [{ key: 'set-level', command: { kind: 'set-level', level: FEATURE_LEVEL } }];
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
    const throughEpoch = newestOld(passing, { before: input.now - windowMs });
    if (throughEpoch === null) return [];
    const subject = { kind: 'group', group } as const;
    const command = { kind: 'forget-failures', subject, throughEpoch, by: BY } as const;
    return [{ key: `forget:${group}`, command }];
  });
}

function forgetLosses({ state, now, nodeAges = {} }: PlannerInput): readonly Proposal[] {
  return membersInOrder(state).flatMap(({ member: { node }, losses }): Proposal[] => {
    const since = Object.hasOwn(nodeAges, node) ? (nodeAges[node] ?? []) : [];
    const dated = losses.map((epoch, at) => ({ epoch, sinceMs: since[at] }));
    const throughEpoch = newestOld(dated, { before: now - QUARANTINE.windowMs });
    if (throughEpoch === null) return [];
    const subject = { kind: 'node', node } as const;
    const command = { kind: 'forget-failures', subject, throughEpoch, by: BY } as const;
    return [{ key: `forget-node:${node}`, command }];
  });
}

function newestOld(
  all: readonly { readonly epoch: Epoch; readonly sinceMs: Millis | undefined }[],
  { before }: { readonly before: Millis },
): Epoch | null {
  const old = all.filter(({ sinceMs = Number.POSITIVE_INFINITY }) => sinceMs <= before);
  return old.at(-1)?.epoch ?? null;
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
