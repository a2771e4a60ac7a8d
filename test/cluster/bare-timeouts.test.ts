import { expect, it } from 'vitest';
import { asStoppedAtShutdown, bareTimeoutIn } from '../../src/cluster/bare-timeouts.ts';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import { UNIT_LEVEL } from '../../src/cluster/level.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { whyRestartIsUnsafe } from '../../src/planner/unsafe-restart.ts';
import { applyAll, assign, definition, founded, resource } from './a-cluster.ts';

function serving(level: number, timeouts: Partial<ResourceDefinition>): ClusterState {
  const resources = [{ ...resource('app', 'application'), ...timeouts }];
  return applyAll(
    founded,
    { kind: 'set-level', level },
    {
      kind: 'define-group',
      definition: { ...definition('web'), resources },
      expectedRevision: founded.groups['web']?.revision ?? 0,
      by: 'op',
    },
    assign('web', 0, 'n1'),
    { kind: 'serving', group: 'web', expectedEpoch: 1, node: 'n1', timings: [] },
  );
}

function judged(state: ClusterState) {
  const group = assertDefined(state.groups['web'], 'the group');
  return {
    alerts: bareTimeoutIn(state, group) !== null,
    stays: whyRestartIsUnsafe(state, group) !== null,
  };
}

it.each([
  [{ stopTimeoutMs: 120 }, true, true],
  [{ stopTimeoutMs: 1_800 }, true, true],
  [{ startTimeoutMs: 900 }, true, true],
  [{ monitorTimeoutMs: 30 }, true, false],
  [{ stopTimeoutMs: 1_500 }, false, false],
  [{ stopTimeoutMs: 3_000 }, false, false],
])(
  'an older definition with %j: an alert is %s, and a held move is %s',
  (timeouts, alerts, stays) => {
    const mixed = serving(UNIT_LEVEL - 1, timeouts);
    const upgraded = applyAll(mixed, { kind: 'set-level', level: UNIT_LEVEL });
    expect([mixed, upgraded].map(judged)).toEqual([
      { alerts, stays },
      { alerts, stays },
    ]);
  },
);

it('a timeout that was written with its unit is not doubted', () => {
  expect(judged(serving(UNIT_LEVEL, { stopTimeoutMs: 120 }))).toEqual({
    alerts: false,
    stays: false,
  });
});

it('the doubt ends with another value, and returns with the old one', () => {
  const withStopTimeout = (state: ClusterState, stopTimeoutMs: number) =>
    applyAll(state, {
      kind: 'define-group',
      definition: {
        ...definition('web'),
        resources: [{ ...resource('app', 'application'), stopTimeoutMs }],
      },
      expectedRevision: state.groups['web']?.revision ?? 0,
      inPlace: true,
      by: 'op',
    });
  const older = serving(UNIT_LEVEL - 1, { stopTimeoutMs: 120 });
  const upgraded = applyAll(older, { kind: 'set-level', level: UNIT_LEVEL });
  const corrected = withStopTimeout(upgraded, 500);
  const reverted = withStopTimeout(corrected, 120);
  expect([corrected, reverted].map((state) => judged(state).alerts)).toEqual([false, true]);
});

it('a shutdown reads a doubtful stop-timeout as seconds, up to two minutes', () => {
  const atShutdown = (state: ClusterState) =>
    asStoppedAtShutdown(state, assertDefined(state.groups['web'], 'the group')).definition
      .resources[0]?.stopTimeoutMs;
  const states = [
    serving(UNIT_LEVEL - 1, { stopTimeoutMs: 30 }),
    serving(UNIT_LEVEL - 1, { stopTimeoutMs: 600 }),
    serving(UNIT_LEVEL, { stopTimeoutMs: 600 }),
  ];
  expect(states.map(atShutdown)).toEqual([30_000, 120_000, 600]);
});

it('a group that was deleted before the upgrade is doubted when it is restored', () => {
  const resources = [{ ...resource('app', 'application'), stopTimeoutMs: 120 }];
  const define = {
    kind: 'define-group',
    definition: { ...definition('old'), resources },
    expectedRevision: 0,
    by: 'op',
  } as const;
  const state = applyAll(
    founded,
    define,
    { kind: 'delete-group', group: 'old', by: 'op' },
    { kind: 'set-level', level: UNIT_LEVEL },
    define,
  );
  expect(bareTimeoutIn(state, assertDefined(state.groups['old'], 'the group'))).toMatch(/120 ms/);
});
