/** The parameters `role` and `max-lag` in a file, and in the log. */
import { expect, it } from 'vitest';
import { editOf } from '../../src/cluster/edit.ts';
import { levelNeeded, READ_REPLICA_LEVEL } from '../../src/cluster/level.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { writtenGroup } from '../../src/config/written.ts';
import { assertDefined } from '../../src/lib/assert.ts';

const ON_DISK = [
  { type: 'disk', identity: 'naa.1' },
  { type: 'filesystem', directory: '/srv/db' },
];
const ROLE = { role: 'read-replica' };

function check(more: object, storage: readonly object[] = ON_DISK) {
  const ip = { type: 'floating-ip', address: '192.0.2.10/24' };
  const resources = [...storage, ip, { type: 'postgresql', directory: '/srv/db/data', ...more }];
  return checkGroupsFile('f', JSON.stringify({ groups: [{ name: 'db', resources }] }), null);
}

const groupWith = (more: object) => assertDefined(check(more).wanted?.groups[0], 'a group');

it('the role is added without a restart, once all members know it', () => {
  const definition = groupWith({ ...ROLE, 'max-lag': '5min' });
  expect(editOf(groupWith({}).resources, definition.resources).restarts).toEqual([]);
  const command = { kind: 'define-group', definition, expectedRevision: 0, by: 'op' } as const;
  expect(levelNeeded(command)).toBe(READ_REPLICA_LEVEL);
  expect(JSON.stringify(writtenGroup(definition))).toContain('"max-lag":"5min"');
});

it.each([
  [{ role: 'replica' }, /read-replica/],
  [{ 'max-lag': '5min' }, /only a read replica/],
  [{ ...ROLE, type: 'mariadb' }, /only postgresql can be a read replica/],
  [{ ...ROLE, type: 'redis' }, /only postgresql can be a read replica/],
])('%j is refused', (more, cause) => {
  const { wanted, faults } = check(more);
  expect(wanted).toBeNull();
  expect(JSON.stringify(faults)).toMatch(cause);
});

it('a replicated database is no read replica', () => {
  const storage = [{ type: 'replicated', directory: '/srv/db', nodes: ['a', 'b'] }];
  expect(check({}, storage).wanted).not.toBeNull();
  expect(check(ROLE, storage).faults).toMatchObject([
    { detail: expect.stringContaining('promotes') },
  ]);
});
