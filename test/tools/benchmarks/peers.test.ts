/** The choice and the order of the rows of the benchmark `peers`, and its last line. */
import { expect, it } from 'vitest';
import { DISK_TUNINGS } from '../../../benchmarks/peers/postgresql.ts';
import { chosenRows } from '../../../benchmarks/peers/rows.ts';
import {
  lineOf,
  type Tally,
  titleOf,
  turnsOf,
  verdictOf,
} from '../../../benchmarks/peers/summary.ts';

/** Without a throughput, the row has the toy. */
function tally(title: string, outagesMs: readonly number[], transactionsPerSecond?: number): Tally {
  const [peer = '', tuning = ''] = title.split(' ');
  const loaded = transactionsPerSecond && { transactionsPerSecond, acknowledged: 400, lost: 0 };
  const runs = outagesMs.map((outageMs) => ({ outageMs, ...loaded }));
  return { peer, tuning, runs, failures: [] };
}

const verdict = (...tallies: readonly Tally[]) => verdictOf(tallies, DISK_TUNINGS);

it('each round has each row once, and every second round runs backwards', () => {
  expect(turnsOf(['a', 'b', 'c'], 3).join('')).toBe('abccbaabc');
});

it("the outage is Holdfast's fastest median against the fastest peer's, and no toy counts", () => {
  const { ratios, compared } = verdict(
    tally('holdfast default', [100]),
    tally('keepalived tuned', [300]),
    tally('holdfast postgresql', [12_000], 2_000),
    tally('holdfast postgresql-sync', [400, 9_000, 500], 1_000),
    tally('patroni postgresql-sync', [21_000, 900, 22_000], 1_000),
    tally('pacemaker postgresql-sync', [2_000], 1_000),
  );
  expect(ratios.outage).toBe(0.25);
  expect(compared.outage).toEqual(['holdfast postgresql-sync', 'pacemaker postgresql-sync']);
});

it("the throughput is compared with Pacemaker's on a shared disk, in the tuning that is worse for Holdfast", () => {
  const { ratios, compared } = verdict(
    tally('holdfast postgresql', [1], 2_000),
    tally('patroni postgresql', [1], 9_000),
    tally('pacemaker postgresql', [1], 2_000),
    tally('holdfast postgresql-tuned', [1], 1_440),
    tally('pacemaker postgresql-tuned', [1], 1_600),
    tally('holdfast postgresql-sync', [1], 100),
    tally('pacemaker postgresql-sync', [1], 1_000),
  );
  expect(ratios.throughput).toBe(0.9);
  expect(compared.throughput).toEqual(['holdfast postgresql-tuned', 'pacemaker postgresql-tuned']);
});

it('a row whose runs have all failed has no figure, gives no ratio, and makes the result incomplete', () => {
  const broken = { ...tally('pacemaker postgresql', []), failures: ['no quorum'] };
  expect(lineOf(broken)).toMatchObject({ runs: 0, outageMs: null, failures: ['no quorum'] });
  expect(verdict(tally('holdfast postgresql', [9_000], 2_000), broken)).toEqual({
    complete: false,
    ratios: { outage: null, throughput: null },
    compared: { outage: null, throughput: null },
  });
});

it('a line shows the lost writes of each run', () => {
  const runs = [0, 7].map((lost) => ({ outageMs: 1, acknowledged: 400, lost }));
  expect(lineOf({ ...tally('patroni postgresql', []), runs }).lost).toEqual([0, 7]);
});

it('without a choice, the rows of both ratios run, and all have the same limit on the WAL', () => {
  const rows = chosenRows({}, 'native');
  expect(rows.map(titleOf)).toEqual(
    expect.arrayContaining([
      'holdfast postgresql',
      'pacemaker postgresql',
      'pacemaker postgresql-sync',
      'patroni postgresql-sync',
    ]),
  );
  expect(new Set(rows.map(({ maxWalSize }) => maxWalSize))).toEqual(new Set(['1024MB']));
});

it('a choice narrows the rows, and one that names nothing is refused', () => {
  const choice = { peer: 'keepalived,pacemaker', tuning: 'tuned' };
  expect(chosenRows(choice, 'native').map(titleOf)).toEqual([
    'keepalived tuned',
    'pacemaker tuned',
  ]);
  expect(() => chosenRows({ tuning: 'sync' }, 'native')).toThrow('"sync" is none of');
  expect(() => chosenRows({ peer: 'patroni' }, 'kernel')).toThrow('has no row');
});
