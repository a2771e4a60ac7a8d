import { describe, expect, it } from 'vitest';
import type { Outage } from '../../../../src/operator/api/operator.ts';
import { FAULTS } from '../faults/index.ts';
import type { RoundRecord, WatchedGroup } from '../recording/record.ts';
import { judge } from './index.ts';
import { outages } from './outages.ts';
import { FAILOVER, faultOf, outageOf, QUIET, reportOf } from './records.ts';
import { CUTS, NOTICED_AFTER, NOTICED_FAULTS } from './unseen.ts';

const writesOutside = (fromAt: number, untilAt: number) =>
  QUIET.writes.filter(({ answeredAt }) => answeredAt <= fromAt || answeredAt >= untilAt);
const recording = (...all: readonly Outage[]) => ({ outages: [reportOf(...all)] });
const groupWith = (more: Partial<WatchedGroup>) => ({
  groups: QUIET.groups.map((group) => ({ ...group, ...more })),
});
const BLACKOUT = faultOf(1, { name: 'blackout', reach: 'cluster', untilAt: 35_000 });

/** All nodes are off from 10 s on. The record counts only from their return. */
const UNDERSTATED: RoundRecord = {
  ...FAILOVER,
  faults: [BLACKOUT],
  assignments: [...QUIET.assignments, { group: 'db', epoch: 2, node: 2, at: 36_300 }],
  writes: writesOutside(10_000, 43_200),
  ...recording(outageOf(36_300, 43_200)),
};
const found = (change: Partial<RoundRecord>) => outages.check({ ...UNDERSTATED, ...change });

it('control: reports an outage that is much too short', () => {
  expect(found({})).toEqual([
    'from 10.00 s, the clients of db waited 33.20 s, and the record shows only 6.90 s',
  ]);
});

it.each<[string, Outage]>([
  ['begins two seconds late', outageOf(12_000, 43_200)],
  ['ends four seconds early', outageOf(10_000, 39_200)],
])('control: reports an outage that %s', (_, outage) => {
  expect(found(recording(outage))).toEqual([expect.stringMatching(/shows only/)]);
});

it.each<[string, Partial<RoundRecord>]>([
  ['a lapse without a new epoch', { assignments: QUIET.assignments }],
  ['the shortest failover', { writes: writesOutside(36_200, 36_500) }],
])('control: reports that %s is missing', (_, change) => {
  expect(found({ ...change, ...recording() })).toEqual([expect.stringMatching(/no outage$/)]);
});

it('control: a fault that the cluster cannot see excuses only its own time', () => {
  const faults = [BLACKOUT, faultOf(2, { name: 'clients-cut', fromAt: 9_000, untilAt: 12_000 })];
  expect(found({ faults })).toHaveLength(1);
});

it.each<[string, Partial<RoundRecord>]>([
  ['the whole outage', recording(outageOf(10_000, 43_200))],
  ['unknown time', recording(outageOf(500, 43_200, { unknownMs: 35_800, knownMs: 6_900 }))],
  ['two outages in a row', recording(outageOf(10_000, 20_000), outageOf(20_000, 43_200))],
  ['clients that come back with their next poll', recording(outageOf(10_000, 41_500))],
  [
    'a time of maintenance',
    { outages: [{ ...reportOf(), unwatched: [{ startMs: 9_000, endMs: 44_000 }] }] },
  ],
  ['a cut of the only NIC', { faults: [{ ...BLACKOUT, name: 'isolate' }], isRouted: true }],
  ['a pause that no fault has caused', { faults: [] }],
  ['a stall of the host', { stalls: [{ where: 'host', fromAt: 10_000, durationMs: 26_000 }] }],
])('accepts %s', (_, change) => {
  expect(found(change)).toEqual([]);
});

describe.each(['storage-pause', 'clients-switch', 'application-hang'])('%s', (name) => {
  const unrecorded = (lastedMs: number, ...others: RoundRecord['faults']) =>
    outages.check({
      ...QUIET,
      ...groupWith({ hangNoticedMs: 6_000 }),
      faults: [faultOf(1, { name, untilAt: 10_000 + lastedMs }), ...others],
      writes: writesOutside(10_000, 10_000 + lastedMs),
    });

  it('needs no record if it ends before Holdfast can notice it', () => {
    expect(unrecorded(5_000)).toEqual([]);
  });

  it('control: needs one if it lasts', () => {
    expect(unrecorded(12_000)).toEqual([expect.stringMatching(/no outage$/)]);
  });

  it('needs none if the daemon that would notice it is replaced meanwhile', () => {
    expect(unrecorded(12_000, faultOf(1, { name: 'daemon-kill' }))).toEqual([]);
  });
});

it.each<[string, Partial<Outage>, RegExp]>([
  ['parts that do not add up', { parts: [] }, /lasts 33200 ms, but has parts of 0 ms/],
  ['times that do not add up', { unknownMs: 1 }, /and times of 33201 ms$/],
  ['a new outage without parts', { parts: null }, /has no parts$/],
  ['an outage that is still open', { endMs: null }, /has no end/],
])('control: reports %s', (_, flaw, finding) => {
  expect(found(recording(outageOf(10_000, 43_200, flaw)))).toEqual([
    expect.stringMatching(finding),
  ]);
});

it('control: reports outages that overlap', () => {
  expect(found(recording(outageOf(10_000, 30_000), outageOf(20_000, 43_200)))).toEqual([
    'the outage of db from 20.00 s overlaps the one before it',
  ]);
});

it('control: reports a takeover that leaves an application out', () => {
  const change = groupWith({ applications: ['server', 'proxy'] });
  expect(found({ ...change, ...recording(outageOf(10_000, 43_200)) })).toEqual([
    'the outage of db from 10.00 s has no part for the start of proxy',
  ]);
});

it('fails without a report, and says so if a set-up has none', () => {
  expect(found({ outages: [] })).toEqual([expect.stringMatching(/^deaf: /)]);
  expect(judge({ ...UNDERSTATED, outages: null }, [outages]).unfed).toHaveLength(1);
});

it('names only faults that exist', () => {
  const names = [...FAULTS.map(({ name }) => name), 'clients-switch'];
  const named = [...NOTICED_FAULTS, ...CUTS, ...Object.keys(NOTICED_AFTER)];
  expect(names).toEqual(expect.arrayContaining(named));
});
