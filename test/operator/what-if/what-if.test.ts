/** What would happen: told from what is committed and seen, without touching either. */
import { describe, expect, test } from 'vitest';
import { DEFAULT_POLICY } from '../../../src/cluster/policy.ts';
import { SCENARIOS } from '../../../src/operator/what-if/scenarios.ts';
import { type ClusterSnapshot, whatIf } from '../../../src/operator/what-if/what-if.ts';
import { overruns } from '../../../src/planner/budget.ts';
import { applyAll, assign, definition, serving } from '../../cluster/a-cluster.ts';
import { alive, dead, Leader, runs, type Seen, TIMEOUTS } from '../../planner/a-plan.ts';

const db = definition('db');
const onN2 = { group: 'db', expectedEpoch: 2, node: 'n2' } as const;
/** `web` is served by n1, `db` by n2. */
const both = applyAll(
  serving,
  { kind: 'define-group', definition: db, expectedRevision: 0, by: 'op' },
  assign('db', 0, 'n2'),
  { kind: 'fenced', ...onN2, disk: 'disk' },
  { kind: 'serving', ...onN2, timings: [] },
);
const seen = {
  n1: alive({ ...runs(1), eligible: ['db'] }),
  n2: alive({ ...runs(2, 'serving', 'db'), eligible: ['web'] }),
  n3: alive({ eligible: ['web', 'db'] }),
};

function snapshot(state = both, nodes: Readonly<Record<string, Seen>> = seen): ClusterSnapshot {
  return { state, view: new Leader(state, nodes).view(), timeouts: TIMEOUTS, wallMs: 0 };
}

function told(of: ClusterSnapshot, ...texts: readonly string[]) {
  const result = whatIf(of, texts);
  if (!result.ok) return `${result.error.code}: ${result.error.detail}`;
  const { steps, waiting, owners, noQuorum } = result.value;
  return {
    steps: steps.map(({ what }) => what),
    waiting: waiting.map(({ code }) => code),
    owners,
    noQuorum,
  };
}

describe('the first line of a plan', () => {
  test.each([
    [[], 'nothing would happen'],
    [['n2 dies'], 'db would be served again after an unplanned outage'],
    [['group db fails'], 'db would be served again after an unplanned outage'],
    [['db moves to n3'], 'db would be served again after a planned interruption'],
    [['group db stops'], 'db would be stopped on purpose'],
    [['n2 dies', 'n3 dies'], expect.stringContaining('nothing is served')],
  ])('if %j, says what the clients experience', (texts, summary) => {
    expect(whatIf(snapshot(), texts)).toMatchObject({ value: { summary } });
  });

  test('does not promise a service on a node that has a warning', () => {
    const preflight = [{ group: 'db', eligible: true, code: 'FILES_DIFFER', ageMs: 100 }];
    const warned = { ...seen, n1: alive({ ...runs(1), eligible: [] }), n3: alive({ preflight }) };
    expect(whatIf(snapshot(both, warned), ['n2 dies'])).toMatchObject({
      value: { summary: 'db may not be served, because the next owner has a warning' },
    });
  });

  test('names a group that no node can take, and its dead owner does not count as its place', () => {
    const unfit = { ...seen, n1: alive({ ...runs(1), eligible: [] }), n3: alive({ eligible: [] }) };
    expect(whatIf(snapshot(both, unfit), ['n2 dies'])).toMatchObject({
      value: { summary: 'db would not be served', steps: [], owners: { web: 'n1', db: null } },
    });
  });
});

describe('what would happen', () => {
  test('as it is: nothing', () => {
    expect(told(snapshot())).toEqual({
      steps: [],
      waiting: [],
      owners: { web: 'n1', db: 'n2' },
      noQuorum: '',
    });
  });

  test('if a node dies: its group goes to the node that carries least, with the reason for each node', () => {
    expect(told(snapshot(), 'n2 dies')).toMatchObject({
      steps: ['db goes from n2 to n3, as failover'],
      owners: { web: 'n1', db: 'n3' },
    });
    const result = whatIf(snapshot(), ['n2 dies']);
    const [step] = result.ok ? result.value.steps : [];
    expect(step?.why).toBe('n2 is dead');
    expect(step?.nodes.map(({ node, why }) => `${node}: ${why}`)).toEqual([
      'n3: eligible',
      'n1: eligible',
      'n2: not heard',
    ]);
  });

  test('if the leader itself dies, somebody else decides the same way', () => {
    expect(told(snapshot(), 'node n1 dies')).toMatchObject({ owners: { web: 'n3', db: 'n2' } });
  });

  test('if two of three die: no majority, nothing is served', () => {
    const { noQuorum, owners } = told(snapshot(), 'n2 dies', 'n3 dies') as never;
    expect(noQuorum).toBe('1 of 3 voters would be left (n1): no majority, nothing is served');
    expect(owners).toEqual({ web: null, db: null });
  });

  test('if a node goes to standby, and comes back', () => {
    expect(told(snapshot(), 'n2 standby')).toMatchObject({
      steps: ['db is stopped on n2 for n3', 'db goes from n2 to n3, as move'],
    });
    const broken = snapshot(both, { ...seen, n3: dead() });
    expect(told(broken, 'n2 dies', 'n3 returns')).toMatchObject({ owners: { db: 'n3' } });
  });

  test('if a group stops, those that start after it wait when they fail', () => {
    const policy = { ...DEFAULT_POLICY, after: ['db'] };
    const state = applyAll(both, {
      kind: 'define-group',
      definition: { ...definition('web'), policy },
      expectedRevision: 1,
      by: 'op',
    });
    expect(told(snapshot(state), 'group db stops')).toMatchObject({
      steps: ['db is stopped on n2'],
      waiting: ['GROUP_STANDBY'],
      owners: { web: 'n1', db: null },
    });
    expect(told(snapshot(state), 'group db stops', 'group web fails')).toMatchObject({
      waiting: ['WAITS_FOR_GROUP', 'GROUP_STANDBY'],
    });
  });

  test('if a group fails, or is moved', () => {
    expect(told(snapshot(), 'group db fails')).toMatchObject({ owners: { db: 'n3' } });
    expect(told(snapshot(), 'db moves to n1')).toMatchObject({ owners: { db: 'n1', web: 'n1' } });
  });

  test('what nobody could take is said, with the reason for each node', () => {
    const blind = snapshot(both, {
      ...seen,
      n1: alive(runs(1)),
      n3: alive({ ineligible: { db: 'DISK_NOT_FOUND' } }),
    });
    const result = whatIf(blind, ['n2 dies']);
    expect(result.ok && result.value.waiting).toEqual([
      {
        group: 'db',
        code: 'NO_ELIGIBLE_NODE',
        why: 'n2: not heard; n3: DISK_NOT_FOUND; n1: has not reported whether it is eligible',
      },
    ]);
  });

  test('the bookkeeping of the leader is no step', () => {
    expect(told(snapshot(), 'group db fails')).toMatchObject({
      steps: ['db goes from n2 to n3, as failover'],
    });
  });

  test('a move that would be refused is refused', () => {
    expect(told(snapshot(), 'n3 dies', 'db moves to n3')).toBe('NODE_NOT_ELIGIBLE: n3: not heard');
  });

  test('nothing is touched', () => {
    const asked = snapshot();
    const before = structuredClone(asked);
    whatIf(asked, ['n2 dies', 'group web fails']);
    expect(asked).toEqual(before);
  });

  test.each([
    ['n9 dies', 'UNKNOWN_NODE: node n9'],
    ['group mail stops', 'UNKNOWN_GROUP: group mail'],
    ['db moves to n9', 'UNKNOWN_NODE: node n9'],
    ['the roof burns', `BAD_SCENARIO: "the roof burns" is none of ${SCENARIOS}`],
  ])('%s: %s', (text, words) => {
    expect(told(snapshot(), text)).toBe(words);
  });
});

describe('a budget', () => {
  const took = { phasesMs: { mount: 40, serve: 9_000 }, totalMs: 9_400 };

  test('is exceeded by what took longer, and by nothing that was not measured', () => {
    expect(overruns(took, { serve: 5_000, fence: 1, mount: 40, total: 9_399 })).toEqual([
      { phase: 'serve', tookMs: 9_000, budgetMs: 5_000 },
      { phase: 'total', tookMs: 9_400, budgetMs: 9_399 },
    ]);
    expect(overruns(took, {})).toEqual([]);
  });
});

test('a supposed failover passes a standby with other accounts than the lost owner, as the real one does', () => {
  const standby = (accounts: number) =>
    alive({ preflight: [{ group: 'web', eligible: true, code: null, ageMs: 0, accounts }] });
  const groups = [{ group: 'web', epoch: 1, state: 'serving', accounts: 7 }] as const;
  const nodes = { n1: alive({ groups }), n2: standby(8), n3: standby(7) };
  const real = new Leader(serving, { ...nodes, n1: dead(5_000, { proofOfDeath: true, groups }) });
  expect(real.command()).toMatchObject({ kind: 'assign', node: 'n3' });
  expect(told(snapshot(serving, nodes), 'n1 dies')).toMatchObject({ owners: { web: 'n3' } });
});
