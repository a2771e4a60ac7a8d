/** The lag of a read replica, and the cause of a broken stream. */
import { expect, it } from 'vitest';
import { causeIn } from '../../../src/resources/services/postgresql/read-replica.ts';
import { StreamWatch } from '../../../src/resources/services/stream-watch.ts';

/** Each sample has the known and the replayed position, 40 s after the last. Returns which of them warn. */
function warnings(samples: readonly (readonly [number, number])[], delayMs = 0): string {
  const watch = new StreamWatch();
  return samples
    .map(([known, replayed], at) => {
      const positions = { known: BigInt(known), replayed: BigInt(replayed) };
      const stream = { kind: 'streaming', ...positions, delayMs, cause: '' } as const;
      return watch.judge(stream, { now: at * 40_000, maxLagMs: 60_000 }).status === 0 ? '.' : '!';
    })
    .join('');
}

it('the first write after a long rest of the primary is no lag', () => {
  expect(
    warnings([
      [5, 5],
      [5, 5],
      [5, 5],
      [9, 5],
      [9, 9],
    ]),
  ).toBe('.....');
});

it('a replica that is always a little behind a busy primary does not lag', () => {
  expect(
    warnings([
      [10, 9],
      [20, 19],
      [30, 29],
      [40, 39],
    ]),
  ).toBe('....');
});

it('a replica that falls behind lags, until it is within the limit again', () => {
  expect(
    warnings([
      [10, 1],
      [20, 2],
      [30, 3],
      [40, 15],
      [50, 35],
    ]),
  ).toBe('..!!.');
});

it('a delay in its own settings is added to the limit', () => {
  expect(
    warnings(
      [
        [10, 1],
        [10, 1],
        [10, 1],
        [10, 1],
      ],
      30_000,
    ),
  ).toBe('...!');
});

it('the newest failure in the log counts, and none of its words are repeated', () => {
  const log = `FATAL:  could not connect to the primary server: Connection refused
    FATAL:  could not receive data from WAL stream: ERROR:  requested WAL segment 01 has already been removed
    ERROR:  password authentication failed for user "a client"`;
  expect(causeIn(log)).toMatch(/has removed WAL/);
  expect(causeIn('FATAL:  could not connect to the primary server: a secret')).toMatch(
    /see its log/,
  );
});
