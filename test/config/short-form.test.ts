/** What a file may leave out, and what follows from the order of its list. */
import { describe, expect, it } from 'vitest';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { withKeptSyncOption } from '../../src/config/kept-sync.ts';
import { writtenGroup } from '../../src/config/written.ts';
import { assertDefined } from '../../src/lib/assert.ts';

const disk = { type: 'disk', identity: 'naa.1' };
const mount = { type: 'filesystem', directory: '/srv/db' };
const ip = { type: 'floating-ip', address: '192.0.2.10/24' };
const mac = { type: 'virtual-mac', parent: 'eth0' };
const power = { type: 'power-fence', devices: [{ node: 'a', program: '/off' }] };
const database = { type: 'postgresql', directory: '/srv/db/data' };
const app = (name: string, more = {}) => ({ name, type: 'application', command: ['x'], ...more });

const read = (groups: readonly object[]) => checkGroupsFile('f', JSON.stringify({ groups }), null);
const check = (resources: readonly object[]) => read([{ name: 'db', resources }]);

describe('the list is the order', () => {
  it.each<[string, object[], string]>([
    ['storage and network overlap', [disk, mount, ip, database], '|disk||filesystem,floating-ip'],
    ['programs follow each other', [disk, mount, app('a'), app('b'), ip], '|disk|filesystem|a|b'],
    ['`needs` loosens', [disk, app('a'), app('b', { needs: ['disk'] }), ip], '|disk|disk|a,b'],
    ['`needs` keeps the layer below', [disk, { ...mount, needs: [] }], '|disk'],
    ['all wait for a power fence', [power, ip, app('a')], '|power-fence|floating-ip'],
    [
      'an address is on the MAC before it',
      [mac, ip, { type: 'route', destination: 'default' }],
      '|virtual-mac|floating-ip,virtual-mac',
    ],
    ['a disk waits for no program', [app('a'), disk], '|'],
    ['a named device wins', [mac, { ...ip, device: 'eth1' }], '|'],
    [
      'a volume group takes the unused devices',
      [
        disk,
        { type: 'partition', number: 1 },
        { ...disk, name: 'b', identity: 'naa.2' },
        { type: 'volume-group', vgname: 'v' },
        { ...mount, volume: 'data' },
      ],
      '|disk||partition,b|volume-group',
    ],
  ])('%s, also after `show`', (_, resources, needs) => {
    const groups = check(resources).wanted?.groups ?? [];
    expect(groups[0]?.resources.map((resource) => resource.needs).join('|')).toBe(needs);
    expect(read(groups.map((group) => writtenGroup(group))).wanted?.groups).toEqual(groups);
  });

  it.each<[object[], string, string]>([
    [[disk, app('a'), mount], 'warning', 'a starts before filesystem'],
    [[app('a'), power, app('b')], 'warning', 'a starts before power-fence'],
    [[app('a', { needs: ['disk'] }), disk], 'error', 'a needs disk, which does not come before it'],
    [[mount, disk], 'error', 'it has no underlying disk'],
    [[disk, { ...disk, identity: 'naa.2' }], 'error', 'the group has a second disk'],
    [[disk, ip, database, mount], 'error', '/srv/db/data would not move'],
    [[disk, mount, database, ip], 'error', 'postgresql has no address to listen on'],
    [
      [disk, mount, ip, { ...database, directory: '/srv/db/' }],
      'error',
      'the first start cannot create a mount point',
    ],
    [
      [disk, mount, ip, { ...database, directory: '/srv/db/../x' }],
      'error',
      '/srv/x would not move',
    ],
    [
      [disk, mount, ip, { ...database, directory: '/srv/db/a;b' }],
      'error',
      '`directory` is not valid',
    ],
  ])('mistake %# gets one message', (resources, severity, detail) => {
    expect(check(resources).faults).toMatchObject([{ severity, detail }]);
  });
});

it('a service that does not sync gets a mount that does', () => {
  const { wanted } = check([
    disk,
    { ...mount, options: ['noatime'] },
    ip,
    { ...database, type: 'samba' },
  ]);
  expect(wanted?.groups[0]?.resources[1]?.parameters['options']).toEqual(['noatime', 'sync']);
});

it('a service does not add `sync` below another one without a warning', () => {
  const web = { type: 'samba', directory: `${database.directory}-web` };
  expect(check([disk, mount, ip, database, web]).faults).toMatchObject([
    { severity: 'warning', detail: expect.stringContaining('slows down the writes of postgresql') },
  ]);
  expect(check([disk, { ...mount, options: ['sync'] }, ip, database, web]).faults).toEqual([]);
});

describe('nginx, whose settings decide about `sync`', () => {
  const web = { type: 'nginx', directory: '/srv/db/web' };
  const groupWith = (options: readonly string[], ...services: readonly object[]) =>
    assertDefined(
      check([disk, { ...mount, options }, ip, ...services]).wanted?.groups[0],
      'a group',
    );

  it('leaves the options of its file system alone, without a warning', () => {
    const { wanted, faults } = check([disk, mount, ip, database, web]);
    expect(faults).toEqual([]);
    expect(wanted?.groups[0]?.resources[1]?.parameters).not.toHaveProperty('options');
    expect(check([disk, mount, ip, { ...database, type: 'mariadb' }, web]).faults).toEqual([]);
  });

  it('keeps the option that an earlier release has added', () => {
    const committed = groupWith(['noatime', 'sync'], web);
    expect(withKeptSyncOption(groupWith(['noatime'], web), committed)).toEqual(committed);
  });

  it.each([
    ['with `async`', groupWith(['async'], web), groupWith(['sync'], web)],
    ['when nginx leaves', groupWith([], database), groupWith(['sync'], database, web)],
    ['if nginx has never had it', groupWith([], web), groupWith(['sync'], database)],
  ])('loses the option %s', (_, wanted, committed) => {
    expect(withKeptSyncOption(wanted, committed)).toEqual(wanted);
  });
});

it('anchors, `<<` and `x-` keys work as in a Compose file', () => {
  const text = `x-patient: &patient { type: application, command: [x], stop-timeout: 2min }
groups:
  - name: web
    x-team: shop
    resources:
      - { <<: *patient, name: one, x-note: first }
      - { stop-timeout: 3min, <<: [*patient], name: two }`;
  expect(checkGroupsFile('f', text, null).wanted?.groups[0]?.resources).toMatchObject([
    { name: 'one', stopTimeoutMs: 120_000, parameters: { command: ['x'] } },
    { name: 'two', stopTimeoutMs: 180_000 },
  ]);
});
