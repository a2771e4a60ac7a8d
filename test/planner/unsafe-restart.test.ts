/** A group whose owner knows that it would not start again stays, unless the owner serves nobody. */
import { expect, it } from 'vitest';
import { policyOf } from '../../src/cluster/policy.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import type { LocalGroup } from '../../src/detector/heartbeat.ts';
import { canMove } from '../../src/planner/planner.ts';
import { applyAll, assign, definition, mode, onN1, serving } from '../cluster/a-cluster.ts';
import { alive, dead, Leader, runs, type Seen } from './a-plan.ts';

const web: LocalGroup = { group: 'web', epoch: 1, state: 'serving', isRestartUnsafe: true };
const unsafe = { groups: [web] };
const standby = applyAll(serving, mode({ kind: 'node', node: 'n1' }, 'standby'));

function leader(state: ClusterState, owner: Seen): Leader {
  const eligible = alive({ eligible: ['web', 'db'] });
  return new Leader(state, { n1: owner, n2: eligible, n3: eligible });
}

function move(state: ClusterState, owner: Seen) {
  const view = leader(state, owner).view();
  const answer = canMove({ state, view, maxPreflightAgeMs: 6_200 }, 'web', 'n2');
  return answer.ok ? 'yes' : `${answer.error.code}: ${answer.error.detail}`;
}

it('a move is refused', () => {
  expect(move(serving, alive(unsafe))).toMatch(/^RESTART_UNSAFE: web would not start again/);
});

it('a standby of its owner waits until the cause is fixed', () => {
  expect(leader(standby, alive(unsafe)).plan()).toEqual(['web waits: NO_ELIGIBLE_NODE']);
  expect(leader(standby, alive(runs(1))).plan()).toEqual(['release web@1 to n2']);
});

it('a standby of the group stops it', () => {
  const state = applyAll(serving, mode({ kind: 'group', group: 'web' }, 'standby'));
  expect(leader(state, alive(unsafe)).plan()).toEqual(['release web@1 to nobody']);
});

it.each<[string, Seen]>([
  ['is dead', dead(5_000, { ...unsafe, proofOfDeath: true })],
  ['has failed', alive({ groups: [{ ...web, state: 'failed' }] })],
])('it fails over if its owner %s', (_, owner) => {
  expect(leader(serving, owner).command()).toMatchObject({ kind: 'assign', node: 'n2' });
});

it('it may leave an owner that waits for its storage', () => {
  expect(move(serving, alive({ groups: [{ ...web, stalled: 'storage' }] }))).toBe('yes');
});

it('it holds back the group that it runs with', () => {
  const db = { ...definition('db'), policy: { ...policyOf(definition('db')), with: ['web'] } };
  const state = applyAll(
    serving,
    { kind: 'define-group', definition: db, expectedRevision: 0, by: 'op' },
    assign('db', 0, 'n1'),
    { kind: 'serving', ...onN1, group: 'db', expectedEpoch: 2, timings: [] },
  );
  const groups = [...runs(1).groups, { ...web, group: 'db', epoch: 2 }];
  expect(move(state, alive({ groups }))).toMatch(/^RESTART_UNSAFE: db would not start again/);
});
