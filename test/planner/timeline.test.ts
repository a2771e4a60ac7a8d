import { describe, expect, test } from 'vitest';
import type { Phase, PhaseTiming } from '../../src/lib/phases.ts';
import type { Timeline } from '../../src/operator/api/operator.ts';
import { timelines, waitedMs } from '../../src/planner/timeline.ts';
import { applyAll, assign, serving } from '../cluster/a-cluster.ts';

const timing = (
  node: string,
  phase: Phase,
  startedMs: number,
  durationMs: number,
  incarnation = 1,
): PhaseTiming => ({ phase, node, startedMs, durationMs, incarnation });

const onN2 = { group: 'web', expectedEpoch: 2, node: 'n2' } as const;

const failover = applyAll(
  serving,
  assign('web', 1, 'n2', {
    reason: 'failover',
    evidence: {
      kind: 'silence',
      observer: 'n3',
      perInterconnectMs: { 'net-a': 230.4, 'net-b': 241 },
      detail: 'silent on every interconnect',
    },
    timings: [timing('n3', 'detect', 1_000, 240), timing('n3', 'elect', 1_240, 20)],
  }),
  // The leader learns how long the decision took when it is committed.
  {
    kind: 'report',
    group: 'web',
    expectedEpoch: 2,
    node: 'n3',
    timings: [timing('n3', 'decide', 1_260, 5)],
  },
  { kind: 'fenced', ...onN2, disk: 'disk' },
  {
    kind: 'serving',
    ...onN2,
    timings: [
      timing('n2', 'fence', 900_000, 8),
      timing('n2', 'fence', 900_001, 9), // the second disk, in parallel
      timing('n2', 'mount', 900_010, 60),
      timing('n2', 'address', 900_020, 45), // beside the mount
      timing('n2', 'application', 900_070, 12),
      timing('n2', 'serve', 900_082, 18),
    ],
  },
);

describe('timelines', () => {
  test('one for each assignment, with the words that an operator reads', () => {
    const lines: readonly Timeline[] = timelines(failover.history);
    expect(lines.map(({ epoch, from, to, reason }) => ({ epoch, from, to, reason }))).toEqual([
      { epoch: 1, from: null, to: 'n1', reason: 'boot' },
      { epoch: 2, from: 'n1', to: 'n2', reason: 'failover' },
    ]);
    expect(lines[1]?.evidence).toBe(
      'silence, seen by n3 (silent: net-a 230 ms, net-b 241 ms): silent on every interconnect',
    );
  });

  test('phases that ran side by side are counted once, and no two clocks are subtracted', () => {
    const line = timelines(failover.history)[1];
    expect(line?.phasesMs).toEqual({
      detect: 240,
      elect: 20,
      decide: 5,
      fence: 10,
      mount: 60,
      address: 45,
      application: 12,
      serve: 18,
    });
    expect(line?.totalMs).toBe(265 + 100);
    expect(line?.timings.map(({ phase }) => phase)).toEqual([
      'detect',
      'elect',
      'decide',
      'fence',
      'fence',
      'mount',
      'address',
      'application',
      'serve',
    ]);
  });

  test('a leader that takes the group itself has one clock', () => {
    const own = applyAll(
      serving,
      assign('web', 1, 'n2', { timings: [timing('n2', 'detect', 100, 200)] }),
      { kind: 'serving', ...onN2, timings: [timing('n2', 'serve', 350, 50)] },
    );
    expect(timelines(own.history)[1]?.totalMs).toBe(300);
  });

  test('what no phase accounts for is waiting, on each clock for itself', () => {
    const timings = [
      timing('n3', 'detect', 0, 100),
      timing('n3', 'decide', 130, 5),
      timing('n2', 'mount', 900_000, 200),
      timing('n2', 'fence', 900_010, 20), // within the mount
      timing('n2', 'address', 904_200, 10),
    ];
    expect(waitedMs(timings)).toBe(30 + 4_000);
    expect(waitedMs([])).toBe(0);
  });

  test('another life of the same node is another clock', () => {
    const reborn = applyAll(
      serving,
      assign('web', 1, 'n2', { timings: [timing('n2', 'detect', 900_000, 200, 1)] }),
      { kind: 'serving', ...onN2, timings: [timing('n2', 'serve', 5, 50, 2)] },
    );
    expect(timelines(reborn.history)[1]?.totalMs).toBe(250);
  });

  test('a takeover that did not end well says so', () => {
    const underWay = applyAll(serving, assign('web', 1, 'n2'));
    expect(timelines(underWay.history)[1]?.evidence).toContain('not served yet');
    const failed = applyAll(underWay, {
      kind: 'takeover-failed',
      ...onN2,
      code: 'MOUNT',
      detail: 'bad superblock',
    });
    expect(timelines(failed.history)[1]).toMatchObject({
      totalMs: 0,
      phasesMs: {},
      evidence: 'boot, seen by n1; the takeover failed: MOUNT: bad superblock',
    });
  });

  test('a history without assignments has none', () => {
    expect(timelines([])).toEqual([]);
    const forgotten = failover.history.filter(({ event }) => event !== 'assigned');
    expect(timelines(forgotten)).toEqual([]);
  });
});
