import { expect, test } from 'vitest';
import {
  beginChange,
  DEFAULT_TIMEOUTS,
  deriveTimeouts,
  firstTiming,
  nextStep,
  objectionTo,
  type Timing,
} from '../../src/cluster/timing.ts';
import { BASE_LEVEL, ROUTED_LEVEL } from '../../src/cluster/upgrade/levels.ts';
import { settingChanges } from '../../src/cluster/wanted/settings.ts';
import { applyAll, founded, refusal } from './a-cluster.ts';

const SHORT = { detectionMs: 200, leaseMs: 600 };
const timing = firstTiming(DEFAULT_TIMEOUTS);
const state = { ...founded, timing };
const SOME = [300, 301, 999, 2_100, 6_000, 600_000].flatMap((leaseMs) =>
  [50, Math.floor(leaseMs / 3)].map((detectionMs) => ({ detectionMs, leaseMs })),
);
const stepsFrom = (step: Timing | null): Timing[] =>
  step ? [step, ...stepsFrom(nextStep(step))] : [];
const timesAt = (step: Timing) => deriveTimeouts(step.inForce, step.shortestLeaseMs ?? undefined);

test.each([
  [49, 6_000, '`detection` must be at least 50ms'],
  [50, 299, '`lease` must be at least 300ms'],
  [340, 1_000, '`lease` must be at least 1020ms'],
  [100, 600_001, '`lease` must be at most 10min'],
])('detection %i with lease %i is refused', (detectionMs, leaseMs, detail) => {
  const wanted = { detectionMs, leaseMs };
  expect(objectionTo(wanted)?.detail).toBe(detail);
  expect(refusal(state, { kind: 'set-timeouts', wanted, by: 'ada' })).toContain('TIMEOUTS_INVALID');
});

test.each(SOME)('with %j, a lease outlasts the replacement of a leader that hangs', (timeouts) => {
  expect(objectionTo(timeouts)).toBeNull();
  const { heartbeatMs, electionTimeoutMs, electionGapMs, teardownMs, leaseMs } =
    deriveTimeouts(timeouts);
  expect(heartbeatMs + electionTimeoutMs + 4 * electionGapMs + teardownMs).toBeLessThanOrEqual(
    leaseMs,
  );
});

test('two nodes that are one step of a change apart do not suspect each other', () => {
  for (const from of SOME) {
    for (const to of SOME) {
      let before = firstTiming(from);
      for (const step of stepsFrom(beginChange(before, to))) {
        expect(timesAt(step).silenceMs).toBeGreaterThan(2 * timesAt(before).heartbeatMs);
        expect(timesAt(before).silenceMs).toBeGreaterThan(2 * timesAt(step).heartbeatMs);
        expect(step.longestLeaseMs).toBeGreaterThanOrEqual(
          Math.max(before.inForce.leaseMs, step.inForce.leaseMs),
        );
        before = step;
      }
      expect(before).toEqual({ ...firstTiming(to), revision: before.revision });
    }
  }
});

test('a change that interrupts another remembers the shortest and the longest lease', () => {
  expect(beginChange(beginChange(timing, SHORT), { detectionMs: 50, leaseMs: 900 })).toMatchObject({
    inForce: { detectionMs: 200, leaseMs: 6_000 },
    shortestLeaseMs: 600,
    longestLeaseMs: 6_000,
  });
});

test('a step counts only once', () => {
  const step = { kind: 'advance-timeouts', expectedRevision: 2 } as const;
  const after = applyAll(state, { kind: 'set-timeouts', wanted: SHORT, by: 'ada' }, step);
  expect(after.timing?.inForce).toEqual(SHORT);
  expect(refusal(after, step)).toContain('REVISION_MISMATCH');
});

test('`apply` names only the timeout that changes', () => {
  expect(settingChanges(state, { timeouts: DEFAULT_TIMEOUTS }, 'ada')).toEqual([]);
  const timeouts = { ...DEFAULT_TIMEOUTS, detectionMs: 1_000 };
  expect(settingChanges(state, { timeouts }, 'ada')).toMatchObject([
    { words: ['detection: 100ms → 1s'] },
  ]);
});

test('the history keeps the return of a member', () => {
  const command = { kind: 'returned', node: 'n1', silentMs: 420 } as const;
  expect(applyAll(state, command).history.at(-1)).toMatchObject({
    event: 'returned',
    node: 'n1',
    silentMs: 420,
  });
  expect(refusal(state, { ...command, node: 'n9' })).toContain('UNKNOWN_NODE');
});

test('the second interconnect can go only from feature level 3 on', () => {
  const removal = {
    kind: 'set-interconnect',
    interconnect: 'net-b',
    addresses: null,
    by: 'ada',
  } as const;
  expect(refusal({ ...founded, level: BASE_LEVEL }, removal)).toBe('TOO_FEW_INTERCONNECTS');
  const { members } = applyAll({ ...founded, level: ROUTED_LEVEL }, removal);
  expect(Object.keys(members['n1']?.member.addresses ?? {})).toEqual(['net-a']);
});
