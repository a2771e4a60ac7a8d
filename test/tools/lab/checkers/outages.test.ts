import { expect, it } from 'vitest';
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import { FAULTS } from '../faults/index.ts';
import type { RoundRecord } from '../recording/record.ts';
import { judge } from './index.ts';
import { CUTS, NOTICED_FAULTS, outages } from './outages.ts';
import { FAILOVER, faultOf, lineOf, logged, QUIET } from './records.ts';

const writesOutside = (fromAt: number, untilAt: number) =>
  QUIET.writes.filter(({ answeredAt }) => answeredAt <= fromAt || answeredAt >= untilAt);
const SERVED = QUIET.history ?? [];
const NEXT = { epoch: 2, node: 'node2', from: 'node1' };
const returned = (assigned: Partial<HistoryEntry>) => [
  ...SERVED,
  lineOf(36_300, 'assigned', { ...NEXT, ...assigned }),
  lineOf(43_200, 'serving', NEXT),
];
const BLACKOUT = faultOf(1, { name: 'blackout', reach: 'cluster', untilAt: 35_000 });

/** All nodes are off from 10 s on. The history counts only from the first entry after their return. */
const UNDERSTATED: RoundRecord = {
  ...FAILOVER,
  faults: [BLACKOUT],
  assignments: [...QUIET.assignments, { group: 'db', epoch: 2, node: 2, at: 36_300 }],
  log: [{ ...logged(2, 'group db is serving here'), at: 43_200 }],
  writes: writesOutside(10_000, 43_200),
  history: returned({}),
};
const found = (change: Partial<RoundRecord>) => outages.check({ ...UNDERSTATED, ...change });

it('control: reports an outage that is much too short', () => {
  expect(found({})).toEqual([
    'from 10.00 s, the clients of db waited 33.20 s, and the history shows only 6.90 s',
  ]);
});

it.each<[string, Partial<RoundRecord>]>([
  ['a lapse without a new epoch', { assignments: QUIET.assignments }],
  ['the shortest failover', { writes: writesOutside(36_200, 36_500) }],
])('control: reports that %s is missing', (_, change) => {
  expect(found({ ...change, history: SERVED })).toEqual([expect.stringMatching(/no outage$/)]);
});

it('control: a fault that the cluster cannot see excuses only its own time', () => {
  const faults = [BLACKOUT, faultOf(2, { name: 'clients-cut', fromAt: 1_000, untilAt: 2_000 })];
  expect(found({ faults })).toHaveLength(1);
});

const interruption = { lastedMs: 33_000, isPlanned: false, count: 1 };

it.each<[string, Partial<RoundRecord>]>([
  ['an entry that knows the beginning', { history: returned({ unservedMs: 26_300 }) }],
  ['a beginning that is drawn as unknown', { history: returned({ unservedMs: null }) }],
  [
    'an interruption within the epoch',
    { history: [...SERVED, lineOf(43_200, 'resumed', { unservedMs: 33_000, interruption })] },
  ],
  ["a fault of the clients' network", { faults: [BLACKOUT, faultOf(1, { name: 'clients-cut' })] }],
  ['a cut of the only NIC', { faults: [{ ...BLACKOUT, name: 'isolate' }], isRouted: true }],
  ['a pause that no fault has caused', { faults: [] }],
  ['a stall of the host', { stalls: [{ where: 'host', fromAt: 10_000, durationMs: 25_000 }] }],
  [
    'clients that come back late',
    { writes: writesOutside(36_300, 59_000), faults: [{ ...BLACKOUT, fromAt: 36_300 }] },
  ],
])('accepts %s', (_, change) => {
  expect(found(change)).toEqual([]);
});

it('fails on an empty history, and says so if a set-up has none', () => {
  expect(found({ history: [] })).toEqual([expect.stringMatching(/^deaf: /)]);
  expect(judge({ ...UNDERSTATED, history: null }, [outages]).unfed).toHaveLength(1);
});

it('names only faults that exist', () => {
  const names = FAULTS.map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining([...NOTICED_FAULTS, ...CUTS]));
});
