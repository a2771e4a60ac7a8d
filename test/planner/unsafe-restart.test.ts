/** A group whose owner has found that it would not start again stays, unless that owner serves nobody. */
import { expect, it } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import { BASE_LEVEL } from '../../src/cluster/level.ts';
import { policyOf } from '../../src/cluster/policy.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { canMove } from '../../src/planner/planner.ts';
import { applyAll, assign, definition, founded, mode, resource } from '../cluster/a-cluster.ts';
import { alive, dead, Leader, runs, type Seen } from './a-plan.ts';

const record = { identity: 'ours', version: '', accounts: [] };

/** Defines a group with a service, and lets n1 serve it in the next epoch. */
function withService(state: ClusterState, group: string, companions: string[] = []): ClusterState {
  const plain = definition(group);
  const resources = [resource('db', 'redis')];
  const guard = { group, expectedEpoch: state.lastEpoch + 1, node: 'n1' };
  return applyAll(
    state,
    {
      kind: 'define-group',
      definition: { ...plain, resources, policy: { ...policyOf(plain), with: companions } },
      expectedRevision: state.groups[group]?.revision ?? 0,
      by: 'op',
    },
    assign(group, 0, 'n1'),
    { kind: 'record-data', ...guard, resource: 'db', record },
    { kind: 'serving', ...guard, timings: [] },
  );
}

function judged(unsafe: string | null, group = 'web', expectedEpoch = 1): Command {
  return { kind: 'judge-restart', group, expectedEpoch, resource: 'db', unsafe };
}

const safe = withService(applyAll(founded, { kind: 'set-level', level: BASE_LEVEL }), 'web');
const unsafe = applyAll(safe, judged('a local tablespace'));

function leader(state: ClusterState, owner: Seen = alive(runs(1))): Leader {
  const eligible = alive({ eligible: ['web'] });
  return new Leader(state, { n1: owner, n2: eligible, n3: eligible });
}

function move(state: ClusterState, to = 'n2') {
  const answer = canMove(
    { state, view: leader(state).view(), maxPreflightAgeMs: 6_200 },
    'web',
    to,
  );
  return answer.ok ? 'yes' : `${answer.error.code}: ${answer.error.detail}`;
}

it('a move is refused with the reason', () => {
  expect(move(unsafe)).toBe(
    'RESTART_UNSAFE: db of web would not survive a restart: a local tablespace',
  );
});

it.each(['serving', 'frozen'] as const)('a standby of its %s owner waits for the fix', (local) => {
  const standby = applyAll(unsafe, mode({ kind: 'node', node: 'n1' }, 'standby'));
  const owner = alive(runs(1, local));
  expect(leader(standby, owner).plan()).toEqual(['web waits: RESTART_UNSAFE']);
  expect(leader(applyAll(standby, judged(null)), owner).plan()).toEqual(['release web@1 to n2']);
});

it('a standby of the group stops it', () => {
  const state = applyAll(unsafe, mode({ kind: 'group', group: 'web' }, 'standby'));
  expect(leader(state).plan()).toEqual(['release web@1 to nobody']);
});

it.each<[string, Seen]>([
  ['is dead', dead(5_000, { proofOfDeath: true })],
  ['has failed', alive(runs(1, 'failed'))],
])('it fails over if its owner %s', (_, owner) => {
  expect(leader(unsafe, owner).command()).toMatchObject({ kind: 'assign', node: 'n2' });
});

it('the finding ends with its epoch', () => {
  const serve = {
    kind: 'serving',
    group: 'web',
    expectedEpoch: 2,
    node: 'n2',
    timings: [],
  } as const;
  expect(move(applyAll(unsafe, assign('web', 1, 'n2'), serve), 'n3')).toBe('yes');
});

it('it holds back the groups that it runs with, also through others', () => {
  const chain = withService(withService(safe, 'middle', ['web']), 'last', ['middle']);
  expect(move(chain)).toBe('yes');
  expect(move(applyAll(chain, judged('a typo', 'last', 3)))).toMatch(
    /^RESTART_UNSAFE: db of last /,
  );
});
