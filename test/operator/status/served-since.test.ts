import { expect, it } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { servedSinceIn } from '../../../src/operator/status/served-since.ts';
import { entry, HISTORY } from '../server/fake-history.ts';

const since = servedSinceIn(HISTORY.map((entry) => ({ ...entry, atMs: entry.index * 1_000 })));

it('a group is served since its epoch began to serve', () => {
  expect(since({ epoch: 6, servedEpoch: 6 })).toEqual({ atMs: 1_041_000, isExact: true });
});

it('an interruption within the epoch begins the time anew', () => {
  const start = assertDefined(
    HISTORY.findLast(({ event }) => event === 'serving'),
    'a start',
  );
  const history = [
    { ...start, atMs: 1 },
    { ...start, event: 'resumed', atMs: 2 },
  ] as const;
  const group = { epoch: 6, servedEpoch: 6 };
  expect(servedSinceIn(history)(group)).toEqual({ atMs: 2, isExact: true });
});

it('an interruption that is committed late has ended before its entry', () => {
  const interruption = { lastedMs: 500, isPlanned: false, count: 1 };
  const late = entry(1, { event: 'resumed', atMs: 9_000, unservedMs: 3_000, interruption });
  expect(servedSinceIn([late])({ epoch: 6, servedEpoch: 6 })?.atMs).toBe(6_500);
});

it('the time is missing before the start is committed', () => {
  expect(since({ epoch: 7, servedEpoch: 6 })).toBeUndefined();
});

it('the time is a bound if the history has forgotten the start', () => {
  expect(since({ epoch: 2, servedEpoch: 2 })).toEqual({ atMs: 3_000, isExact: false });
});
