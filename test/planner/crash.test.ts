/** The crash of a primary: when its owner gives the group up, and what the leader does then. */
import { describe, expect, it } from 'vitest';
import { DEFAULT_POLICY, type GroupPolicy } from '../../src/cluster/policy.ts';
import type { ClusterState, GroupState } from '../../src/cluster/state.ts';
import { failsOverAfterCrash, hasSuccessor } from '../../src/planner/crash.ts';
import {
  applyAll,
  assign,
  definition,
  group,
  mode,
  onN1,
  stoppedN1,
} from '../cluster/a-cluster.ts';
import { n2Stale, redundant } from './a-mirrored-group.ts';
import { alive, dead, Leader, type Seen } from './a-plan.ts';

const ELIGIBLE = alive({ eligible: ['web'] });

function failsOver(state: ClusterState, n2: Seen = ELIGIBLE): boolean {
  const view = new Leader(state, { n1: alive(), n2 }).view();
  return failsOverAfterCrash({ state, view, group: group(state), maxPreflightAgeMs: 1_000 });
}

function changed(change: Partial<GroupState>): ClusterState {
  return { ...redundant, groups: { web: { ...group(redundant), ...change } } };
}

const policyWith = (policy: Partial<GroupPolicy>) => ({ policy: { ...DEFAULT_POLICY, ...policy } });

/** The group `other` has no owner. */
function withPolicies(web: Partial<GroupPolicy>, other: Partial<GroupPolicy> = {}): ClusterState {
  const state = applyAll(redundant, {
    kind: 'define-group',
    definition: { group: 'other', resources: definition('other').resources, preferred: [] },
    expectedRevision: 0,
    by: 'op',
  });
  const groups = Object.entries({ web, other }).map(([name, policy]) => {
    const before = group(state, name);
    return [name, { ...before, definition: { ...before.definition, ...policyWith(policy) } }];
  });
  return { ...state, groups: Object.fromEntries(groups) };
}

describe('an owner whose primary has crashed', () => {
  it('gives the group up if the other leg is current and eligible', () => {
    expect(failsOver(redundant)).toBe(true);
    expect(failsOver(withPolicies({}, { after: ['web'] }))).toBe(true);
  });

  it('also gives it up if an operator has moved it here', () => {
    const locationPreference = { node: 'n1' } as GroupState['locationPreference'];
    expect(failsOver(changed({ locationPreference }))).toBe(true);
  });

  it.each<[string, ClusterState, Seen?]>([
    ['the other leg is stale', n2Stale],
    ['the other node is dead', redundant, dead()],
    ['the other node has not checked its eligibility', redundant, alive()],
    ['the group is in maintenance', applyAll(redundant, mode({ kind: 'cluster' }, 'maintenance'))],
    [
      'the group has failed lately',
      changed({ failures: [{ epoch: 0, node: 'n2', code: 'START_FAILED', detail: '' }] }),
    ],
    ['its failovers are limited', withPolicies({ failovers: { count: 5, windowMs: 60_000 } })],
    ['it starts after a group that is down', withPolicies({ after: ['other'] })],
    ['another group must run beside it', withPolicies({}, { with: ['web'] })],
  ])('restarts it in place if %s', (_, state, n2) => {
    expect(failsOver(state, n2)).toBe(false);
  });
});

it('an owner with a full disk has a successor only if a failover is left', () => {
  const withFailovers = (count: number) => {
    const state = withPolicies({ failovers: { count, windowMs: 60_000 } });
    const view = new Leader(state, { n1: alive(), n2: ELIGIBLE }).view();
    return hasSuccessor({ state, view, group: group(state), maxPreflightAgeMs: 1_000 });
  };
  expect([withFailovers(1), withFailovers(2)]).toEqual([false, true]);
});

describe('after the crash of a primary, the leader', () => {
  const failure = {
    kind: 'takeover-failed',
    ...onN1,
    code: 'PRIMARY_CRASHED',
    detail: '',
  } as const;
  const crashed = applyAll(redundant, failure, stoppedN1);
  const planFor = (state: ClusterState, n2: Seen) => {
    const leader = new Leader(state, { n1: ELIGIBLE, n2, n3: alive() });
    leader.now = leader.leaderSinceMs;
    return leader.command();
  };

  it('gives the group to the standby', () => {
    expect(planFor(crashed, ELIGIBLE)).toMatchObject({ kind: 'assign', node: 'n2' });
  });

  it('gives it back at once if the standby has died meanwhile', () => {
    expect(planFor(crashed, dead())).toMatchObject({ kind: 'assign', node: 'n1' });
  });

  it('gives it back at once if the start on the standby is refused', () => {
    const onN2 = { group: 'web', expectedEpoch: 2, node: 'n2' };
    const refused = applyAll(
      crashed,
      assign('web', 1, 'n2', { reason: 'failover' }),
      { ...failure, ...onN2, code: 'START_FAILED' },
      { ...stoppedN1, ...onN2 },
    );
    expect(planFor(refused, ELIGIBLE)).toMatchObject({ kind: 'assign', node: 'n1' });
  });
});
