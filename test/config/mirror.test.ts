/** The check of a group with a mirror. */
import { expect, it } from 'vitest';
import { checkGroupsFile } from '../../src/config/groups-file.ts';

const mirror = (legs: object, name = 'mirror') => ({ type: 'mirror', name, legs });
const LEGS = { a: '/dev/vdb', b: '/dev/vdb' };
const MOUNT = { type: 'filesystem', directory: '/srv/shop' };

function faultsOf(group: object): readonly string[] {
  const text = JSON.stringify({ groups: [{ name: 'shop', ...group }] });
  return checkGroupsFile('shop.yaml', text, ['a', 'b', 'c', 'd']).faults.map(
    ({ detail }) => detail,
  );
}

it('a mirror fences, so its group gets no warning', () => {
  expect(faultsOf({ resources: [mirror(LEGS), MOUNT] })).toEqual([]);
});

it.each<[string, object, string]>([
  [
    'a leg on a stranger',
    { resources: [mirror({ a: '/dev/vdb', z: '/dev/vdb' })] },
    'z is not a member',
  ],
  ['legs only on barred nodes', { only: ['c'], resources: [mirror(LEGS)] }, 'no node with a leg'],
  [
    'two mirrors without a common node',
    { resources: [mirror(LEGS), mirror({ c: '/dev/vdb', d: '/dev/vdb' }, 'logs')] },
    'no node with a leg',
  ],
  [
    'one disk in two mirrors',
    { resources: [mirror(LEGS), mirror({ ...LEGS, b: '/dev/vdc' }, 'logs')] },
    '/dev/vdb of a',
  ],
  [
    'names that leave no space for a suffix',
    { name: 'g'.repeat(56), resources: [mirror(LEGS, 'm'.repeat(56))] },
    'too long',
  ],
  [
    'XFS without a UUID',
    { resources: [mirror(LEGS), { ...MOUNT, fstype: 'xfs' }] },
    'cannot read this UUID',
  ],
])('reports %s', (_, group, detail) => {
  expect(faultsOf(group)).toEqual([expect.stringContaining(detail)]);
});
