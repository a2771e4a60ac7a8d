import { assert, expect, test } from 'vitest';
import { differenceOf } from '../../src/cluster/difference.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { changedValues, writtenGroup } from '../../src/config/written.ts';

const read = (text: string) =>
  checkGroupsFile('a.yaml', text, null, { detectionMs: 700, leaseMs: 9_000 });

test.each([
  ['timeouts: {lease: 3s}', { detectionMs: 700, leaseMs: 3_000 }],
  ['timeouts: {detection: 3s}', { detectionMs: 3_000, leaseMs: 9_000 }],
  ['groups: []', undefined],
])('`%s` keeps the committed timeouts that it does not name', (text, timeouts) => {
  expect(read(text).wanted).toMatchObject({ timeouts });
});

test('a lease that is too short for the committed detection is refused', () => {
  expect(read('timeouts: {lease: 2s}')).toMatchObject({
    wanted: null,
    faults: [{ code: 'TIMEOUTS_INVALID' }],
  });
});

test('`wait-for-lease` is read and shown, and its removal is a change', () => {
  const written = { name: 'mail', 'wait-for-lease': true, resources: [] };
  const [waits, plain] = [written, { name: 'mail', resources: [] }].map(
    (group) => read(JSON.stringify({ groups: [group] })).wanted?.groups[0],
  );
  assert(waits && plain);
  expect(writtenGroup(waits)).toEqual(written);
  expect(changedValues(plain, waits)).toEqual(['wait-for-lease: false → true']);
  expect(differenceOf(waits, plain)).toEqual(['waitsForLease: true → false']);
});
