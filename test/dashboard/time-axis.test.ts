import { expect, it } from 'vitest';
import { axisFor, servicesOf } from '../../src/dashboard/page/time-axis.ts';
import type { OutageReport } from '../../src/operator/api/operator.ts';
import { OUTAGE, REPORT } from '../operator/server/fake-history.ts';

it.each([
  [0, '20 s ago'],
  [100_000, '120 s ago'],
  [5 * 3_600_000, '24 h ago'],
  [1e12, '28 d ago'],
])('the axis for a period that began %i ms ago starts "%s"', (agoMs, label) => {
  expect(axisFor([agoMs]).labels[0]).toBe(label);
});

const moved = { ...OUTAGE, startMs: 200, endMs: 300, from: 'a', to: 'b' };
const open = { ...OUTAGE, startMs: 500, endMs: null, from: 'b', to: null };

it.each<[string, Partial<OutageReport>, string[]]>([
  ['no outage', { outages: [] }, ['b 100..null']],
  ['a move', { outages: [moved] }, ['a 100..200', 'b 300..null']],
  ['an open outage', { outages: [moved, open], owner: null }, ['a 100..200', 'b 300..500']],
  ['an outage from before its time', { outages: [{ ...moved, startMs: 0 }] }, ['b 300..null']],
  [
    'dropped outages',
    { outages: [moved], dropped: [{ startMs: 110, endMs: 150, count: 2 }] },
    ['a 150..200', 'b 300..null'],
  ],
  ['no record', { outages: [], recordedSinceMs: null }, []],
])('the owners in a report with %s', (_, change, expected) => {
  const services = servicesOf({ ...REPORT, sinceMs: 100, owner: 'b', ...change });
  expect(services.map(({ owner, startMs, endMs }) => `${owner} ${startMs}..${endMs}`)).toEqual(
    expected,
  );
});
