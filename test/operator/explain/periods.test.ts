/** The periods of service and the outages in a history. `test/tools/playground` looks at them in a browser. */
import { describe, expect, it } from 'vitest';
import type { HistoryEntry } from '../../../src/cluster/state.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { entryText } from '../../../src/operator/explain/entry.ts';
import {
  outageName,
  outageSentence,
  outagesByEpoch,
  type Period,
  periodsOf,
  withPresent,
} from '../../../src/operator/explain/periods.ts';
import { entry, HISTORY, TIMINGS } from '../server/fake-history.ts';

const at = (atMs: number, event: HistoryEntry['event'], change: Partial<HistoryEntry> = {}) =>
  entry(atMs, { atMs, event, epoch: 5, node: 'node1', ...change });
const NEXT = { epoch: 7, node: 'node2', from: 'node1' };
const BOOT = [at(500, 'assigned'), at(1_000, 'serving')];
const failover = (assigned: Partial<HistoryEntry>) => [
  at(5_000, 'assigned', { ...NEXT, ...assigned }),
  at(5_130, 'serving', NEXT),
];
const resumed = (atMs: number, unservedMs: number, count = 1) =>
  at(atMs, 'resumed', { unservedMs, interruption: { lastedMs: 500, isPlanned: false, count } });

/** A `?` follows the part of an outage in which the group may have served. */
function textOf(period: Period): string {
  const { startMs, endMs } = period;
  if (period.kind === 'served') return `${startMs}-${endMs ?? ''} ${period.owner}`;
  const unknown = period.knownFromMs === startMs ? '' : `?${period.knownFromMs ?? ''}`;
  return `${startMs}${unknown}-${endMs ?? ''} ${outageName(period)}`;
}
const pastOf = (...entries: readonly HistoryEntry[]) =>
  periodsOf({ entries, oldestMs: 0, owner: 'node1' });
const periods = (...entries: readonly HistoryEntry[]) => pastOf(...entries).map(textOf);

describe("a group's periods", () => {
  it('a failover begins when the group was last known to be served', () => {
    expect(periods(...BOOT, ...failover({ unservedMs: 3_000 }))).toEqual([
      '1000-2000 node1',
      '2000-5130 failover from node1 to node2',
      '5130- node2',
    ]);
  });

  it('if no node knows that moment, the time since its last service is unknown', () => {
    expect(periods(...BOOT, resumed(3_000, 500), ...failover({ unservedMs: null }))).toContain(
      '3000?5000-5130 failover from node1 to node2',
    );
  });

  it('another node may supply that moment later', () => {
    const late = at(5_200, 'last-served', { node: 'node3', unservedMs: 3_200 });
    expect(periods(...BOOT, ...failover({ unservedMs: null }), late)).toContain(
      '2000-5130 failover from node1 to node2',
    );
  });

  it('a failover under release 0.2.0 begins with its detection', () => {
    expect(periods(...BOOT, ...failover({ timings: TIMINGS }))).toContain(
      '4778-5130 failover from node1 to node2',
    );
  });

  it('a switchover includes the stop on the old owner', () => {
    const move = [
      at(3_000, 'released', { reason: 'move' }),
      at(4_000, 'stopped', { unservedMs: 900 }),
    ];
    expect(periods(...BOOT, ...move, ...failover({}))).toContain(
      '3000-5130 switchover from node1 to node2',
    );
  });

  it('a move away from a stalled owner is a failover that includes the stall', () => {
    const move = at(3_000, 'released', { reason: 'move', unservedMs: 1_500 });
    expect(periods(...BOOT, move, ...failover({}))).toContain(
      '1500-5130 failover from node1 to node2',
    );
  });

  it('an owner that has seen its application hang moves the beginning back', () => {
    const hang = [
      at(3_000, 'released', { reason: 'move', unservedMs: 100 }),
      at(4_000, 'stopped', { unservedMs: 2_500 }),
    ];
    expect(periods(...BOOT, ...hang, ...failover({}))).toContain(
      '1500-5130 failover from node1 to node2',
    );
  });

  it('a switchover during which the old owner dies is a failover', () => {
    const move = at(3_000, 'released', { reason: 'move' });
    const { evidence } = assertDefined(HISTORY[1], 'an assignment after a silence');
    expect(periods(...BOOT, move, ...failover({ evidence }))).toContain(
      '3000-5130 failover from node1 to node2',
    );
  });

  it('the late stop of an old epoch is no outage', () => {
    expect(periods(...BOOT, ...failover({}), at(9_000, 'stopped')).at(-1)).toBe('5130- node2');
  });

  it('an interruption is in its place, even if its entry comes after a failover', () => {
    expect(periods(...BOOT, ...failover({}), resumed(9_000, 7_000)).slice(0, 3)).toEqual([
      '1000-2000 node1',
      '2000-2500 outage on node1',
      '2500-5000 node1',
    ]);
  });

  it('an interruption does not begin before the service that it interrupts', () => {
    expect(periods(...BOOT, resumed(1_400, 500))).toContain('1000-1400 outage on node1');
  });

  it('the time of several interruptions that share a line is unknown', () => {
    expect(periods(...BOOT, resumed(3_000, 500, 2))).toContain('2500?-3000 interruptions on node1');
  });

  it('failed takeovers make one outage, which lasts until the whole group is served', () => {
    const tries = [
      at(2_000, 'takeover-failed'),
      at(3_000, 'assigned', NEXT),
      at(4_000, 'serving', { ...NEXT, upTo: 'disk' }),
    ];
    expect(periods(...BOOT, ...tries)).toEqual(['1000-2000 node1', '2000- failed on node1']);
  });

  it('a group that has failed on every node has an outage, although it has never served', () => {
    const tries = [500, 700].flatMap((ms) => [at(ms, 'assigned'), at(ms + 50, 'takeover-failed')]);
    expect(periods(...tries)).toEqual(['500- failed to start']);
  });

  it('a planned stop ends where the start fails', () => {
    const stop = [at(2_000, 'released', { reason: 'boot' }), at(2_100, 'stopped')];
    const start = [at(8_000, 'assigned', NEXT), at(8_100, 'takeover-failed', NEXT)];
    expect(periods(...BOOT, ...stop, ...start).slice(1)).toEqual([
      '2000-8000 stopped on node1',
      '8000- failed to start',
    ]);
  });

  it.each([
    [4_000, ['2000-4130 switchover from node1 to node2']],
    [20_000, ['2000-3000 stopped on node1', '3000-20130 failed starts before node2 served']],
  ])('a start that is ordered at 3000 gets its owner at %d', (assignedMs, expected) => {
    const stop = [at(2_000, 'released', { reason: 'boot' }), at(2_100, 'stopped')];
    const order = at(3_000, 'mode', { detail: 'online, by root' });
    const start = [at(assignedMs, 'assigned', NEXT), at(assignedMs + 130, 'serving', NEXT)];
    expect(periods(...BOOT, ...stop, order, ...start).slice(1, -1)).toEqual(expected);
  });

  it('an owner whose start the history has forgotten serves from its oldest entry', () => {
    expect(periods()).toEqual(['0- node1']);
    expect(periods(at(5_000, 'assigned', { ...NEXT, unservedMs: 0 }))).toEqual([
      '0-5000 node1',
      '5000- failed on node1',
    ]);
  });

  it('the start of a group whose stop the history has forgotten proves no earlier service', () => {
    expect(periods(...failover({}))).toEqual(['5130- node2']);
  });

  it('a deleted group leaves nothing to a new one with its name', () => {
    expect(periods(...BOOT, at(2_000, 'deleted'), at(3_000, 'serving'))).toEqual(['3000- node1']);
  });
});

it.each([
  [{ served: true }, true, '1000- node1'],
  [{ served: false, unservedMs: 2_000 }, true, '7000- failed on node1'],
  [{ served: true, stalled: 'storage', unservedMs: 2_000 }, true, '7000- failed on node1'],
  [{ served: false, unservedMs: 2_000 }, false, '7000?- state unknown'],
  [{ served: false, unservedMs: null }, true, '1000?- state unknown'],
] as const)('the status %j, quorate: %s, ends the periods with "%s"', (status, isQuorate, last) => {
  const present = withPresent(pastOf(...BOOT), status, { atMs: 9_000, oldestMs: 0, isQuorate });
  expect(present.map(textOf).at(-1)).toBe(last);
});

it.each([
  [100, '', /node2$/],
  [3_000, 'the whole outage lasted 3.1 s', /; the outage began 3.0 s earlier$/],
  [null, 'the whole outage lasted up to 4.1 s', /; when it last served is unknown$/],
])('timeline and history tell of an outage that began %s ms earlier', (unservedMs, said, line) => {
  const entries = failover({ unservedMs });
  const outage = outagesByEpoch([...BOOT, ...entries]).get(NEXT.epoch);
  expect(outageSentence({ outage, totalMs: 225 })).toBe(said);
  expect(entries.map(entryText)[0]).toMatch(line);
});

it('a node without a majority that has no service in its history says that the state is unknown', () => {
  const present = withPresent(
    [],
    { served: false },
    { atMs: 9_000, oldestMs: 500, isQuorate: false },
  );
  expect(present.map(textOf)).toEqual(['500?- state unknown']);
});

it.each([
  [[], ['3000- failed to start']],
  [
    [
      ...BOOT,
      at(2_000, 'released', { reason: 'boot' }),
      at(3_000, 'mode', { detail: 'online, by ann' }),
    ],
    ['1000-2000 node1', '2000-3000 stopped on node1', '3000- failed to start'],
  ],
  [
    [...BOOT, at(2_000, 'takeover-failed')],
    ['1000-2000 node1', '2000- failed on node1'],
  ],
])('a group that no node can start has an outage (%#)', (entries, expected) => {
  const past = periodsOf({ entries, oldestMs: 3_000, owner: null, isBlocked: true });
  expect(past.map(textOf)).toEqual(expected);
});
