/** `recovery-time` and `recovery-rate`, from the file to the size of the log. */
import { expect, it } from 'vitest';
import { levelNeeded } from '../../../src/cluster/level.ts';
import { checkGroupsFile } from '../../../src/config/groups-file.ts';
import { writtenGroup } from '../../../src/config/written.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { logLimitBytes, MIB, recoveryMs } from '../../../src/resources/services/recovery.ts';

const read = (service: string, ofGroup = '') =>
  checkGroupsFile(
    'shop.yaml',
    `groups:
  - name: shop
    ${ofGroup}
    resources:
      - { type: disk, identity: naa.600140500000000a5e00000000000004 }
      - { type: filesystem, directory: /srv/shop }
      - { type: floating-ip, address: 192.0.2.10/24 }
      - { directory: /srv/shop/data, ${service} }`,
    null,
  );
const groupOf = (...file: Parameters<typeof read>) =>
  assertDefined(read(...file).wanted?.groups[0], 'a group');

it('a target and a rate limit the log, and the estimate of a full log is the target', () => {
  const parameters = { 'recovery-time': 3_000, 'recovery-rate': 100 };
  expect(logLimitBytes({ type: 'postgresql', parameters })).toBe(300 * MIB);
  expect(recoveryMs({ type: 'postgresql', parameters }, 300 * MIB)).toBe(3_000);
});

it('without a target the log has no limit, and the estimate uses the rate of the type', () => {
  const database = { type: 'postgresql', parameters: {} };
  expect(logLimitBytes(database)).toBe(Infinity);
  expect([200, 160 * MIB].map((bytes) => recoveryMs(database, bytes))).toEqual([0, 5_000]);
});

it.each([
  ['type: redis, recovery-time: 3s', 'unknown key `recovery-time`'],
  ['type: mariadb, recovery-time: 3s', 'unknown key `recovery-time`'],
  ['type: postgresql, recovery-time: soon', 'a duration above zero'],
  ['type: mariadb, recovery-rate: 0', 'at least 1'],
])('a file with %s is refused', (service, words) => {
  expect(JSON.stringify(read(service).faults)).toContain(words);
});

it('`show` prints the target as it was written', () => {
  const { resources } = writtenGroup(groupOf('type: postgresql, recovery-time: 3s'));
  expect(resources.at(-1)).toMatchObject({ 'recovery-time': '3s' });
});

it.each([
  ['type: postgresql', '', 1],
  ['type: postgresql, recovery-time: 3s', '', 2],
  ['type: postgresql, recovery-rate: 50', '', 2],
  ['type: postgresql', 'budgets: { recover: 5s }', 2],
])('a definition with "%s" and "%s" needs feature level %i', (service, ofGroup, level) => {
  const definition = groupOf(service, ofGroup);
  expect(levelNeeded({ kind: 'define-group', definition, expectedRevision: 0, by: '' })).toBe(
    level,
  );
});
