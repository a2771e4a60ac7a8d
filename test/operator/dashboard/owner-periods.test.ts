/** The periods on the dashboard's time axis. `test/tools/playground` looks at them in a browser. */
import { describe, expect, it } from 'vitest';
import type { HistoryEntry } from '../../../src/cluster/state.ts';
import {
  axisFor,
  outageName,
  periodsOf,
} from '../../../src/operator/dashboard/page/owner-periods.ts';
import { entry, TIMELINE } from '../server/fake-history.ts';

const at = (atMs: number, event: HistoryEntry['event'], change: Partial<HistoryEntry> = {}) =>
  entry(atMs, { atMs, event, epoch: 5, node: 'node1', ...change });
const NEXT = { epoch: TIMELINE.epoch, node: 'node2', from: 'node1' };
const BOOT = [at(500, 'assigned'), at(1_000, 'serving')];

function periods(...entries: readonly HistoryEntry[]): readonly string[] {
  const past = { entries, timelines: [TIMELINE], oldestMs: 0 };
  return periodsOf({ served: true, owner: 'node1' }, past).map((period) => {
    const name = period.kind === 'served' ? period.owner : outageName(period);
    return `${period.startMs}-${period.endMs ?? ''} ${name}`;
  });
}

describe("a group's periods", () => {
  it('a failover begins with its detection, and lasts as long as its timeline', () => {
    expect(periods(...BOOT, at(5_000, 'assigned', NEXT), at(5_130, 'serving', NEXT))).toEqual([
      '1000-4772 node1',
      '4772-5130 failover from node1 to node2',
      '5130- node2',
    ]);
  });

  it('a switchover includes the stop on the old owner', () => {
    const move = [at(3_000, 'released', { reason: 'move' }), at(4_000, 'stopped')];
    expect(
      periods(...BOOT, ...move, at(4_010, 'assigned', NEXT), at(4_200, 'serving', NEXT)),
    ).toContain('3000-4200 switchover from node1 to node2');
  });

  it('the late stop of an old epoch is no outage', () => {
    const failover = [at(5_000, 'assigned', NEXT), at(5_130, 'serving', NEXT)];
    expect(periods(...BOOT, ...failover, at(9_000, 'stopped')).at(-1)).toBe('5130- node2');
  });

  it('failed takeovers make one outage, which lasts until the whole group is served', () => {
    const tries = [
      at(2_000, 'takeover-failed'),
      at(3_000, 'assigned', NEXT),
      at(4_000, 'serving', { ...NEXT, upTo: 'disk' }),
    ];
    expect(periods(...BOOT, ...tries)).toEqual(['1000-2000 node1', '2000- failed on node1']);
  });

  it('an owner whose start the history has forgotten serves from its oldest entry', () => {
    expect(periods()).toEqual(['0- node1']);
    expect(periods(at(5_000, 'assigned', NEXT))).toEqual(['0-5000 node1', '5000- failed on node1']);
  });

  it('a deleted group leaves nothing to a new one with its name', () => {
    expect(periods(...BOOT, at(2_000, 'deleted'), at(3_000, 'serving'))).toEqual(['3000- node1']);
  });
});

it.each([
  [0, '20 s ago'],
  [100_000, '120 s ago'],
  [5 * 3_600_000, '24 h ago'],
  [1e12, '28 d ago'],
])('the axis for a period that began %i ms ago starts "%s"', (agoMs, label) => {
  const period = { kind: 'served', owner: 'node1', startMs: 0, endMs: null } as const;
  expect(axisFor([period], agoMs).labels[0]).toBe(label);
});
