/** The checks of a group with a replicated database, in a file and through the API. */
import { expect, it } from 'vitest';
import type { GroupDefinition, ResourceDefinition } from '../../src/cluster/definition.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { refusalOf } from '../../src/config/refusal.ts';
import { assertDefined } from '../../src/lib/assert.ts';

const STORAGE = { type: 'replicated', directory: '/srv/shop', nodes: ['a', 'b'] };
const ADDRESS = { type: 'floating-ip', address: '192.0.2.10/24' };
const DATABASE = { type: 'postgresql', directory: '/srv/shop/data' };
const SOUND = [STORAGE, ADDRESS, DATABASE];
const DISK = { type: 'disk', identity: 'naa.600140500000000a5e00000000000004' };

const check = (...groups: readonly object[]) =>
  checkGroupsFile('shop.yaml', JSON.stringify({ groups }), ['a', 'b', 'c', 'd']);
const faultsOf = (...groups: readonly object[]) =>
  check(...groups).faults.map(({ severity, detail }) => `${severity}: ${detail}`);
const shop = (resources: readonly object[], more = {}) => ({ name: 'shop', resources, ...more });

it('the usual group has no fault, also beside a file system of its own', () => {
  expect(faultsOf(shop(SOUND))).toEqual([]);
  const files = { type: 'filesystem', directory: '/srv/shop-files' };
  expect(faultsOf(shop([DISK, files, ...SOUND]))).toEqual([]);
});

it.each<[string, object, RegExp]>([
  [
    'a stranger',
    shop([{ ...STORAGE, nodes: ['a', 'z'] }, ADDRESS, DATABASE]),
    /^error: z is not a member/,
  ],
  [
    'one node twice',
    shop([{ ...STORAGE, nodes: ['a', 'a'] }, ADDRESS, DATABASE]),
    /^error: `nodes` is not valid/,
  ],
  ['only barred nodes', shop(SOUND, { only: ['c'] }), /^error: no node with a leg/],
  ['no database', shop([STORAGE]), /^error: no postgresql has its data inside/],
  [
    'a database in the directory itself',
    shop([STORAGE, ADDRESS, { ...DATABASE, directory: '/srv/shop' }]),
    /^error: no postgresql/,
  ],
  [
    'another type of database',
    shop([STORAGE, ADDRESS, { ...DATABASE, type: 'mariadb' }]),
    /^error: no postgresql/,
  ],
  [
    'a second database',
    shop([...SOUND, { ...DATABASE, name: 'more', directory: '/srv/shop/more', port: 5433 }]),
    /^error: more shares \/srv\/shop/,
  ],
  [
    'another service',
    shop([...SOUND, { type: 'redis', directory: '/srv/shop/redis' }]),
    /^error: redis shares/,
  ],
  [
    'a mount inside',
    shop([DISK, { type: 'filesystem', directory: '/srv/shop/wal' }, ...SOUND]),
    /^error: filesystem shares/,
  ],
  [
    'a mount above',
    shop([DISK, { type: 'filesystem', directory: '/srv' }, ...SOUND]),
    /^error: filesystem shares/,
  ],
  [
    'a database that does not need it',
    shop([STORAGE, ADDRESS, { ...DATABASE, needs: ['floating-ip'] }]),
    /^error: postgresql does not need replicated/,
  ],
  [
    'an optional database',
    shop([STORAGE, ADDRESS, { ...DATABASE, critical: false }]),
    /^error: postgresql must never run twice/,
  ],
  [
    'an application that works there',
    shop([...SOUND, { type: 'application', command: ['sleep', '1'], directory: '/srv/shop/app' }]),
    /^warning: the files of application in/,
  ],
  [
    "a container's volume",
    shop([...SOUND, { type: 'container', image: 'shop:1', volumes: ['/srv/shop/app:/data'] }]),
    /^warning: the files of container in/,
  ],
])('a file with %s is reported', (_, group, fault) => {
  expect(faultsOf(group)).toEqual([expect.stringMatching(fault)]);
});

it.each([
  [['b', 'c'], 5432, [expect.stringContaining('both need port 5432 of b')]],
  [['b', 'c'], 5433, []],
  [['c', 'd'], 5432, []],
])('a second database on %j has port %i', (nodes, port, faults) => {
  const resources = [
    { ...STORAGE, directory: '/srv/more', nodes },
    { ...ADDRESS, address: '192.0.2.11/24' },
    { ...DATABASE, directory: '/srv/more/data', port },
  ];
  expect(faultsOf(shop(SOUND), { name: 'more', resources })).toEqual(faults);
});

it('the API has the same rules', () => {
  const sound = assertDefined(check(shop(SOUND)).wanted?.groups[0], 'the group');
  const withDatabase = (change: Partial<ResourceDefinition>): GroupDefinition => ({
    ...sound,
    resources: sound.resources.map((each) =>
      each.type === 'postgresql' ? { ...each, ...change } : each,
    ),
  });
  expect(refusalOf(sound)).toBeNull();
  expect(refusalOf(withDatabase({ type: 'mariadb' }))).toContain('no postgresql');
  expect(refusalOf(withDatabase({ needs: [] }))).toContain('does not need replicated');
  expect(refusalOf(withDatabase({ critical: false }))).toContain('must be critical');
});
