/** A group whose owner has found that it would not start again stays, unless that owner serves nobody. */

import { describe, expect, it } from 'vitest';
import { apply } from '../../src/cluster/apply/apply.ts';
import type { Command } from '../../src/cluster/command.ts';
import { CONTAINER_LEVEL, isTooNew } from '../../src/cluster/level.ts';
import { policyOf } from '../../src/cluster/policy.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { PROGRAM_LEVEL } from '../../src/cluster/upgrade/levels.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { canRestart } from '../../src/planner/group-verbs.ts';
import { canMove } from '../../src/planner/planner.ts';
import { lackForMove } from '../../src/planner/standby-lacks.ts';
import { faultOfContainers } from '../../src/planner/unsafe-restart.ts';
import { applyAll, assign, definition, founded, mode, resource } from '../cluster/a-cluster.ts';
import { alive, dead, Leader, runs, type Seen } from './a-plan.ts';

const record = { identity: 'ours', version: '', accounts: [] };

/** Defines a group with a service, and lets n1 serve it in the next epoch. */
function withService(
  state: ClusterState,
  group: string,
  companions: string[] = [],
  after: string[] = [],
): ClusterState {
  const plain = definition(group);
  const resources = [resource('db', 'redis')];
  const guard = { group, expectedEpoch: state.lastEpoch + 1, node: 'n1' };
  return applyAll(
    state,
    {
      kind: 'define-group',
      definition: { ...plain, resources, policy: { ...policyOf(plain), with: companions, after } },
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

const safe = withService(applyAll(founded, { kind: 'set-level', level: PROGRAM_LEVEL }), 'web');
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

describe('a container whose data would stay behind', () => {
  const define = (parameters = {}): Command => ({
    kind: 'define-group',
    definition: {
      ...definition('web'),
      resources: [{ ...resource('db', 'container'), parameters }],
    },
    expectedRevision: 1,
    by: 'op',
  });
  const servingAt = (level: number) =>
    applyAll(founded, { kind: 'set-level', level }, define(), assign('web', 0, 'n1'), {
      kind: 'serving',
      group: 'web',
      expectedEpoch: 1,
      node: 'n1',
      timings: [],
    });
  const well = servingAt(CONTAINER_LEVEL);
  const stranded = applyAll(well, judged('/notes stays'));

  it('holds back a move and a standby until the finding is withdrawn', () => {
    expect(move(stranded)).toBe(
      'RESTART_UNSAFE: db of web would not survive a restart: /notes stays',
    );
    const standby = applyAll(stranded, mode({ kind: 'node', node: 'n1' }, 'standby'));
    expect(leader(standby).plan()).toEqual(['web waits: RESTART_UNSAFE']);
    expect(applyAll(stranded, judged(null)).groups).toEqual(well.groups);
  });

  it('holds back only an edit that stops it', () => {
    const web = assertDefined(stranded.groups['web'], 'web');
    expect(faultOfContainers(web, ['db'])).toContain('/notes');
    expect(faultOfContainers(web, ['exporter'])).toBeNull();
    expect(faultOfContainers({ ...web, epoch: 2 })).toBeNull();
  });

  it('leaves no trace in a log that an older release must read', () => {
    const older = servingAt(CONTAINER_LEVEL - 1);
    expect(apply(older, 99, judged('/notes stays')).outcome).toMatchObject({ ok: false });
    const withKey = define({ disposable: ['/notes'] });
    expect([isTooNew(older, withKey), isTooNew(well, withKey)]).toEqual([true, false]);
  });
});

describe('a group that starts after another', () => {
  const level = applyAll(founded, { kind: 'set-level', level: PROGRAM_LEVEL });
  const both = withService(withService(level, 'base'), 'web', [], ['base']);
  const stopped = applyAll(both, mode({ kind: 'group', group: 'base' }, 'standby'));
  const refusal = 'web starts after base, which is stopped';

  it('neither moves nor restarts while that one is stopped', () => {
    expect(move(both)).toBe('yes');
    expect(move(stopped)).toBe(`RESTART_UNSAFE: ${refusal}`);
    expect(canRestart(stopped, 'web')).toMatchObject({ error: { detail: refusal } });
  });

  it('stays on a node in standby meanwhile', () => {
    const standby = applyAll(stopped, mode({ kind: 'node', node: 'n1' }, 'standby'));
    expect(leader(standby, alive(runs(2))).plan()).toContain('web waits: RESTART_UNSAFE');
  });

  it('may follow while that one moves, but not once its start has failed', () => {
    const moving = applyAll(both, assign('base', 1, 'n2'));
    expect(move(moving)).toBe('yes');
    const failure = {
      group: 'base',
      expectedEpoch: 3,
      node: 'n2',
      code: 'APPLICATION_EXITED',
      detail: '',
    };
    const failing = applyAll(
      moving,
      { kind: 'takeover-failed', ...failure },
      assign('base', 3, 'n3'),
    );
    expect(move(failing)).toContain('which is not served');
  });
});

describe('a standby that lacks a need of the data', () => {
  const lack = { code: 'SERVICE_NEED_MISSING', detail: 'locale de_DE', ageMs: 100 };
  const lacking = alive({ preflight: [{ group: 'web', eligible: true, ...lack }] });
  const standby = (state: ClusterState) =>
    applyAll(state, mode({ kind: 'node', node: 'n1' }, 'standby'));
  const plan = (state: ClusterState, n1: Seen, n3: Seen) =>
    new Leader(state, { n1, n2: lacking, n3 });
  const lost = dead(5_000, { proofOfDeath: true });

  it('gets a failover only if no better node is left', () => {
    expect(plan(safe, lost, alive({ eligible: ['web'] })).command()).toMatchObject({ node: 'n3' });
    expect(plan(safe, lost, lacking).command()).toMatchObject({ kind: 'assign', node: 'n2' });
  });

  it('comes after a node with another warning or an old failure, but not after one that fails now', () => {
    const warned = alive({
      preflight: [{ group: 'web', eligible: true, code: 'PORT_IN_USE', ageMs: 100 }],
    });
    expect(plan(safe, lost, warned).command()).toMatchObject({ node: 'n3' });
    const withFailure = (epoch: number): ClusterState => {
      const web = assertDefined(safe.groups['web'], 'web');
      const failures = [{ node: 'n3', epoch, code: 'APPLICATION_EXITED', detail: '' }];
      return { ...safe, groups: { web: { ...web, failures } } };
    };
    const healthy = alive({ eligible: ['web'] });
    expect(plan(withFailure(0), lost, healthy).command()).toMatchObject({ node: 'n3' });
    expect(plan(withFailure(1), lost, healthy).command()).toMatchObject({ node: 'n2' });
  });

  it('gets no planned move', () => {
    expect(plan(standby(safe), alive(runs(1)), lacking).plan()).toEqual([
      'web waits: NO_ELIGIBLE_NODE',
    ]);
  });

  it('gets no planned move of a group that another one must follow', () => {
    const tied = withService(safe, 'db', ['web']);
    const preflight = [
      { group: 'web', eligible: true, code: null, ageMs: 100 },
      { group: 'db', eligible: true, ...lack },
    ];
    const web = assertDefined(tied.groups['web'], 'web');
    const db = {
      ...assertDefined(tied.groups['db'], 'db'),
      owner: 'n1',
      phase: 'serving',
    } as const;
    const { view } = new Leader(tied, { n2: alive({ preflight }) }).input();
    expect(lackForMove({ ...tied, groups: { web, db } }, view, web, 'n2')).toEqual({
      code: 'SERVICE_NEED_MISSING',
      why: 'db could not follow: SERVICE_NEED_MISSING (locale de_DE)',
    });
  });

  it('gets a planned move for newer files only if no standby has the old ones', () => {
    const withFiles = (code: string | null) =>
      alive({ preflight: [{ group: 'web', eligible: true, code, ageMs: 100 }] });
    const drain = (n2: string, n3: string | null) =>
      new Leader(standby(safe), { n1: alive(runs(1)), n2: withFiles(n2), n3: withFiles(n3) });
    expect(drain('FILES_NEWER', null).command()).toMatchObject({ kind: 'release', to: 'n3' });
    expect(drain('FILES_NEWER', 'FILES_DIFFER').command()).toMatchObject({ to: 'n2' });
    expect(drain('FILES_DIFFER', 'FILES_DIFFER').plan()).toEqual(['web waits: NO_ELIGIBLE_NODE']);
  });

  it('is passed for the sake of a group that runs with this one', () => {
    const tied = withService(safe, 'db', ['web']);
    const preflight = [
      { group: 'web', eligible: true, code: null, ageMs: 100 },
      { group: 'db', eligible: true, ...lack },
    ];
    const nodes = { n1: lost, n2: alive({ preflight }), n3: alive({ eligible: ['web', 'db'] }) };
    expect(new Leader(tied, nodes).plan().join()).not.toContain('n2');
  });
});
