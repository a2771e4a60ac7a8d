/** A node that is given a hundred groups gets them in batches, and all of them in the end. */
import { expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { whatIf } from '../../src/operator/what-if/what-if.ts';
import { BATCH, SMALL_BATCH, WINDOW_MS } from '../../src/planner/pace.ts';
import { applyAll, assign, definition, founded } from '../cluster/a-cluster.ts';
import { alive, dead, Leader, TIMEOUTS } from './a-plan.ts';

const NAMES = Array.from({ length: 2 * BATCH + 5 }, (_, i) => `g${String(i).padStart(2, '0')}`);

/** Every group is served by n3, which has just died; n1 alone may take them. */
function aLoss(): Leader {
  const defined = NAMES.map((name, i) => ({
    kind: 'define-group' as const,
    // The last ones are the most important.
    definition: { ...definition(name), ...(i < BATCH ? {} : { policy: POLICY }) },
    expectedRevision: 0,
    by: 'operator',
  }));
  const served = NAMES.flatMap((group, i) => {
    const on = { group, expectedEpoch: i + 1, node: 'n3' } as const;
    return [
      assign(group, 0, 'n3'),
      { kind: 'fenced' as const, ...on, disk: 'disk' },
      { kind: 'serving' as const, ...on, timings: [] },
    ];
  });
  const state = applyAll(founded, ...defined, ...served);
  return new Leader(state, { n1: alive({ eligible: NAMES }), n2: alive(), n3: dead(2_000) });
}

const POLICY = { ...DEFAULT_POLICY, priority: 5 };

const assigned = (leader: Leader): readonly string[] => {
  leader.plan();
  return (leader.last?.proposals ?? []).flatMap(({ command }) =>
    command.kind === 'assign' ? command.group : [],
  );
};

it('one batch at a time, the most important first, and the others know why they wait', () => {
  const leader = aLoss();
  const first = assigned(leader);
  expect(first).toEqual(NAMES.slice(BATCH, 2 * BATCH));
  const busy = leader.last?.waiting.filter(({ code }) => code === 'NODE_BUSY') ?? [];
  expect(busy).toHaveLength(NAMES.length - BATCH);
  expect(busy[0]?.untilMs).toBe(leader.now + WINDOW_MS);
});

it.each([
  [0.25, BATCH],
  [1, SMALL_BATCH],
])('a node that runs late by %d heartbeats gets %i groups at once', (beats, batch) => {
  const leader = aLoss();
  const lateMs = beats * leader.input().timeouts.heartbeatMs;
  leader.seen = { ...leader.seen, n1: alive({ eligible: NAMES, lateMs }) };
  expect(assigned(leader)).toHaveLength(batch);
});

it('what is on its way counts, what was begun a window ago does not, served or not', () => {
  const leader = aLoss();
  leader.plan();
  const first = leader.last;
  for (const { key } of first?.proposals ?? []) leader.inFlight.add(key);
  expect(assigned(leader)).toEqual([]);
  leader.state = applyAll(leader.state, ...(first?.proposals ?? []).map(({ command }) => command));
  leader.inFlight.clear();
  expect(assigned(leader)).toEqual([]);
  leader.now += WINDOW_MS;
  expect(assigned(leader)).toHaveLength(BATCH);
});

it('what if: all of them find their place', () => {
  const { state, view } = aLoss().input();
  const answer = whatIf({ state, view, timeouts: TIMEOUTS, wallMs: null }, []);
  if (!answer.ok) throw new Error(answer.error.code);
  expect(NAMES.map((name) => answer.value.owners[name])).toEqual(NAMES.map(() => 'n1'));
});
