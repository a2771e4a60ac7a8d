import { expect, test } from 'vitest';
import type { Phase, PhaseTiming } from '../../src/lib/phases.ts';
import { measured, workedMs } from '../../src/planner/timeline.ts';

const timing = (
  node: string,
  phase: Phase,
  startedMs: number,
  durationMs: number,
  incarnation = 1,
): PhaseTiming => ({ phase, node, startedMs, durationMs, incarnation });

test('phases that ran side by side are counted once, and no two clocks are subtracted', () => {
  const { phasesMs, totalMs, timings } = measured([
    timing('n3', 'detect', 1_000, 240),
    timing('n3', 'elect', 1_240, 20),
    timing('n2', 'fence', 900_000, 8),
    timing('n2', 'fence', 900_001, 9), // the second disk, in parallel
    timing('n2', 'mount', 900_010, 60),
    timing('n2', 'address', 900_020, 45), // beside the mount
    timing('n2', 'application', 900_070, 12),
    timing('n2', 'serve', 900_082, 18),
    timing('n3', 'decide', 1_260, 5),
  ]);
  expect(phasesMs).toEqual({
    detect: 240,
    elect: 20,
    decide: 5,
    fence: 10,
    mount: 60,
    address: 45,
    application: 12,
    serve: 18,
  });
  expect(totalMs).toBe(265 + 100);
  expect(timings.map(({ phase }) => phase).slice(0, 4)).toEqual([
    'detect',
    'elect',
    'decide',
    'fence',
  ]);
});

test('a leader that takes the group itself has one clock', () => {
  expect(measured([timing('n2', 'detect', 100, 200), timing('n2', 'serve', 350, 50)]).totalMs).toBe(
    300,
  );
});

test('another life of the same node is another clock', () => {
  const timings = [timing('n2', 'detect', 900_000, 200, 1), timing('n2', 'serve', 5, 50, 2)];
  expect(measured(timings).totalMs).toBe(250);
});

test('what no phase accounts for is no work, on each clock for itself', () => {
  const timings = [
    timing('n3', 'detect', 0, 100),
    timing('n3', 'decide', 130, 5),
    timing('n2', 'mount', 900_000, 200),
    timing('n2', 'fence', 900_010, 20), // within the mount
    timing('n2', 'address', 904_200, 10),
  ];
  expect(workedMs(timings)).toBe(105 + 210);
  expect(workedMs([])).toBe(0);
});
