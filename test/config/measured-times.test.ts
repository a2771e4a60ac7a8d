/** Which files get measured times, and what the measurements make of them. */
import { expect, test } from 'vitest';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { checkConfig } from '../../src/config/load.ts';
import { LEAST_DELAYS, MOST_DELAYS, nextAssumed } from '../../src/config/measured-times.ts';
import { ASSUMED, checkTimes, defaultTimes, timesFor } from '../../src/config/times.ts';
import { edited } from './fixture.ts';

test.each([
  ['', ASSUMED.safe],
  ['times: measured', ASSUMED.safe],
  ['profile: safe', undefined],
  ['times: {lease: 1s}', undefined],
])('a file with "%s" begins to measure from %o', (line, measured) => {
  const { config } = checkConfig('lab.yaml', edited('profile: fast', line));
  expect(config).not.toBeNull();
  expect(config?.measured).toEqual(measured);
});

test('a file for `apply` changes only the figures that it names', () => {
  const read = (text: string) => checkGroupsFile('a.yaml', text, ['n1'], defaultTimes('safe'));
  expect(read('times: {lease: 3s}').wanted?.times?.times).toEqual({
    ...defaultTimes('safe'),
    leaseMs: 3_000,
  });
  expect(read('groups: []').wanted?.times).toBeUndefined();
  expect(read('times: {lease: 1s}').faults).toMatchObject([{ code: 'TIMES_INCONSISTENT' }]);
  expect(read('times: fast').faults).toMatchObject([{ code: 'CONFIG_INVALID' }]);
  expect(read('addresses: {n1: {a: "0.0.0.0:1"}}').faults).toMatchObject([
    { code: 'CONFIG_INVALID' },
  ]);
});

test('computed times keep every inequality', () => {
  const levels = [LEAST_DELAYS, ASSUMED.safe, MOST_DELAYS];
  const mixes = levels.flatMap((one) => levels.map(({ latenessMs }) => ({ ...one, latenessMs })));
  for (const assumed of mixes) {
    for (const voters of [1, 3, 9])
      expect(checkTimes(timesFor(assumed, voters), voters, assumed)).toEqual([]);
  }
});

test('a faulty member cannot push the times beyond their limits', () => {
  const all = (ms: number) => [{ latenessMs: ms, roundTripMs: ms, syncMs: ms }];
  expect(nextAssumed(ASSUMED.safe, all(1e12), false)).toEqual(MOST_DELAYS);
  expect(nextAssumed(LEAST_DELAYS, all(-1e12), true)).toEqual(LEAST_DELAYS);
  expect(nextAssumed(ASSUMED.safe, all(0), false)).toEqual(ASSUMED.safe);
});
