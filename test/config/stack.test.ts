import { describe, expect, it } from 'vitest';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { hasStem, mapName } from '../../src/linux/disk/map-names.ts';
import { planStack } from '../../src/resources/storage/prepare.ts';

const resource = (name: string, type: string, parameters: object) => ({
  name,
  type,
  ...parameters,
});
const disk = (device: string) => resource('b', 'disk', { identity: 'naa.2', device });
const pool = resource('pool', 'volume-group', { vgname: 'shop', disks: ['a'] });
const part = (name: string) => resource(name, 'partition', { disk: 'a', number: 1 });
const mount = (name: string, more: object = {}) =>
  resource(name, 'filesystem', { disk: 'a', fstype: 'ext4', directory: `/srv/${name}`, ...more });
const volume = (name: string, more: object = {}) =>
  mount(name, { disk: 'pool', volume: name, ...more });
const bind = (more: object) =>
  resource('bind', 'bind', { filesystem: 'x', directory: '/www', ...more });

function check(...more: readonly object[]) {
  const resources = [resource('a', 'disk', { identity: 'naa.1' }), ...more];
  const text = JSON.stringify({ groups: [{ name: 'db', resources }] });
  const { wanted, faults } = checkGroupsFile('db.yaml', text, null);
  return { faults, resources: wanted?.groups[0]?.resources ?? [] };
}

describe('the check of a storage stack', () => {
  it.each<[string, object[], string]>([
    ['a partition as a disk', [disk('/dev/sdb1')], 'of type partition'],
    ['an NVMe partition as a disk', [disk('/dev/nvme0n1p2')], 'of type partition'],
    ['a logical volume as a disk', [disk('/dev/vg_data/lv_pg')], 'of type volume-group'],
    ['a read-only mount', [mount('x', { options: ['ro'] })], 'read-only'],
    ['an emulated disk', [disk('emulated:/s#0'), mount('x', { disk: 'b' })], 'real disk'],
    ['a bind option', [mount('x', { options: ['bind'] })], 'remove this option'],
    ['an external journal', [mount('x', { options: ['logdev=/dev/sdc'] })], 'not fenced'],
    ['a volume group without a volume', [pool, mount('x', { disk: 'pool' })], 'add `volume:`'],
    ['a volume of a plain disk', [mount('x', { volume: 'x' })], 'remove `volume`'],
    ['a size of a whole disk', [mount('x', { size: '1GiB' })], 'remove `size`'],
    ['one volume twice', [pool, volume('x'), volume('y', { volume: 'x' })], 'already used'],
    ['one partition twice', [part('p'), part('q')], 'already used'],
    ['a file system over partitions', [mount('x'), part('p')], 'already used'],
    ['a file system over a volume group', [pool, mount('x')], 'already used'],
    [
      'an unknown disk',
      [resource('v', 'volume-group', { vgname: 'v', disks: ['a', 'z'] })],
      'no resource z',
    ],
    ['LUKS without a key', [resource('l', 'luks', { disk: 'a' })], 'key-file'],
    ['a bind of a disk', [bind({ filesystem: 'a' })], 'not filesystem'],
    ['a bind that leads outside', [mount('x'), bind({ subdirectory: 'a/../..' })], 'inside'],
    ['a bind on its own source', [mount('x'), bind({ directory: '/srv/x/' })], 'already used'],
    ['a bind that hides its source', [mount('x'), bind({ directory: '/srv' })], 'CYCLIC'],
  ])('refuses %s with one message', (_, resources, words) => {
    const { faults } = check(...resources);
    expect(faults).toMatchObject([{ severity: 'error' }]);
    expect(JSON.stringify(faults)).toContain(words);
  });

  it.each([
    '/dev/sdb',
    '/dev/nvme0n1',
    '/dev/dm-1',
    '/dev/mapper/db-1',
    '/dev/disk/by-id/wwn-0x61',
  ])('accepts the device %s', (device) => expect(check(disk(device)).faults).toEqual([]));

  it('asks for the UUID of an XFS that a standby cannot read', () => {
    expect(check(pool, volume('x', { fstype: 'xfs' })).faults).toMatchObject([
      { severity: 'warning' },
    ]);
  });

  it('makes an inner mount wait for the outer one', () => {
    const { resources } = check(
      pool,
      volume('x'),
      volume('log', { directory: '/srv/x/log' }),
      volume('xy'),
    );
    expect(resources.map(({ needs }) => needs.join())).toEqual(['', 'a', 'pool', 'pool,x', 'pool']);
  });
});

describe('the plan of `disk prepare`', () => {
  it('goes from the bottom up, gives the rest away last, and spares a bare disk', () => {
    const { resources } = check(pool, volume('x'), volume('y', { size: '1GiB' }), disk('/dev/sdb'));
    expect(planStack(resources).map(({ makes }) => makes)).toEqual([
      'overwrite naa.1',
      'volume group shop on a, with y (1GiB), x (the rest)',
      'ext4 on volume x of pool',
      'ext4 on volume y of pool',
    ]);
  });

  it('refuses two volumes without a size', () => {
    expect(() => planStack(check(pool, volume('x'), volume('y')).resources)).toThrow('only one');
  });
});

it('a volume group does not take the maps of one with a longer name', () => {
  const maps = ['shop', 'shop-2', 'shop2'].map((group) => mapName(group, 'my-data'));
  expect(maps.filter((map) => hasStem(map, 'shop'))).toEqual(['shop-my--data']);
});
