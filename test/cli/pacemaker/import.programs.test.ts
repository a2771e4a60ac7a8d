/** The files beside this test describe one cluster. crmsh 4.4 and crm_simulate 2.1 printed them. */
import { existsSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { matches } from '../../../src/cli/pacemaker/cib.ts';
import { translate } from '../../../src/cli/pacemaker/translate.ts';
import { checkGroupsFile } from '../../../src/config/groups-file.ts';
import { scratch } from '../../tools/scratch.ts';
import { holdfast } from '../holdfast.ts';
import { compare } from './compare.ts';

const read = (name: string) => readFileSync(join(import.meta.dirname, name), 'utf8');
const ids = (all: readonly { readonly id: string }[]) => all.map(({ id }) => id);

function cluster(...statements: readonly string[]) {
  const imported = translate(['node a', 'node b', 'node c', ...statements].join('\n'), 'eth0');
  return { ...imported, groups: parse(imported.text).groups };
}

describe('a shop with a database and a web server', () => {
  const shop = translate(read('shop.xml'));

  test('becomes the groups of shop.yaml', async () => {
    await expect(shop.text).toMatchFileSnapshot('shop.yaml');
    expect(ids(shop.listed)).toEqual(['gateway']);
    expect(ids(shop.notes)).toEqual([
      'web-ip',
      'pdu',
      'db-vg',
      'db-vg',
      'db-fs',
      'db-ip',
      'web-connected',
    ]);
    expect(shop.text).not.toContain('hunter2');
  });

  test('is the same in the language of the crm shell', () => {
    expect(translate(read('shop.crm')).text).toBe(shop.text);
  });

  test('is refused until every blank is filled', () => {
    const values = ['eth0', 'naa.5001405000000001'];
    const filled = shop.text.replace(
      /(\w+): +# fill in.*/g,
      (_, key) => `${key}: ${values[Number(key === 'identity')]}`,
    );
    expect(checkGroupsFile('f', filled, shop.nodes).wanted?.groups).toHaveLength(4);
    for (const value of values) {
      expect(checkGroupsFile('f', filled.replace(value, ''), shop.nodes).wanted).toBeNull();
    }
  });

  test('fails over as under Pacemaker, and a difference is shown', () => {
    const rows = compare(shop, read('beta-fails.txt'));
    expect(rows.filter(({ same }) => same)).toHaveLength(7);
    expect(rows).toContainEqual({
      resource: 'postgres',
      pacemaker: ['alpha'],
      holdfast: ['alpha'],
      same: true,
    });
    const banned = translate(`${read('shop.crm')}\nlocation ban db -inf: alpha`);
    expect(compare(banned, read('beta-fails.txt'))).toContainEqual({
      resource: 'postgres',
      pacemaker: ['alpha'],
      holdfast: [],
      same: false,
    });
  });

  test('the command writes a private file, and never overwrites it', async () => {
    const directory = scratch('holdfast-import-');
    const file = join(directory, 'groups.yaml');
    const first = await holdfast(['group', 'import', '-', '-o', file], {}, read('shop.xml'));
    expect(first.stdout).toContain('has 8 of 9 resources in 4 groups');
    expect(statSync(file).mode & 0o777).toBe(0o600);
    const second = await holdfast(['group', 'import', '-', '-o', file], {}, 'node a');
    expect(second.stderr).toContain('IMPORT_NOT_WRITTEN');
    expect(readFileSync(file, 'utf8')).toBe(shop.text);
  });
});

describe('the command refuses', () => {
  const crm = 'primitive p Dummy params state=/srv/Größe';
  async function refusalOf(write: (file: string) => void): Promise<string> {
    const directory = scratch('holdfast-import-');
    const [input, output] = [join(directory, 'cib'), join(directory, 'groups.yaml')];
    write(input);
    const { stderr } = await holdfast(['group', 'import', input, '-o', output]);
    expect(existsSync(output)).toBe(false);
    return stderr.replace(/\s+/g, ' ');
  }

  test.each([
    ['Latin-1', Buffer.from(crm, 'latin1')],
    ['UTF-16', Buffer.from(`\ufeff${crm}`, 'utf16le')],
  ])('%s, and names the encoding that it needs', async (_, bytes) => {
    expect(await refusalOf((file) => writeFileSync(file, bytes))).toMatch(
      /cib is not encoded in UTF-8/,
    );
  });

  test('a file past its limit, and names the limit', async () => {
    const write = (file: string) => {
      writeFileSync(file, crm);
      truncateSync(file, (64 << 20) + 1);
    };
    expect(await refusalOf(write)).toMatch(/configuration is 64 MiB/);
  });
});

test('two partitions share their disk, whose identity comes from its link', () => {
  const mount = (part: number) =>
    `primitive fs${part} Filesystem params device=/dev/disk/by-id/wwn-0x5001405000000001-part${part} ` +
    `directory=/srv/${part} fstype=ext4`;
  const { groups, blanks } = cluster(mount(1), mount(2), 'group g fs1 fs2');
  expect(groups[0].resources).toMatchObject([
    { type: 'disk', identity: 'naa.5001405000000001' },
    ...[1, 2].flatMap((number) => [{ type: 'partition', number }, { name: `fs${number}` }]),
  ]);
  expect(blanks).toBe(0);
});

test('an NFS server and its export become our own types', () => {
  const { translated } = cluster(
    'primitive fs Filesystem params device=/dev/sdb directory=/srv fstype=ext4',
    'primitive server nfsserver params nfs_shared_infodir=/srv/state',
    'primitive share exportfs params directory=/srv/files clientspec=192.0.2.0/24 fsid=1 options=rw,sync',
    'primitive ip IPaddr2 params ip=192.0.2.7',
    'group nfs fs server share ip',
  );
  expect(translated.map(({ type }) => type)).toEqual([
    'filesystem',
    'nfs-server',
    'nfs-export',
    'floating-ip',
  ]);
});

test.each(['device=/dev/md0 fstype=ext4', 'device=/dev/sdb fstype=ext2'])(
  'an application cannot be applied without its file system on %s',
  (parameters) => {
    const fs = `primitive fs Filesystem params directory=/srv ${parameters}`;
    const { listed, text, nodes } = cluster(fs, 'primitive app systemd:app', 'group g fs app');
    expect(ids(listed)).toEqual(['fs']);
    expect(checkGroupsFile('f', text, nodes).wanted).toBeNull();
  },
);

test('a password that the crm shell has hidden becomes a blank', () => {
  expect(cluster('primitive db mysql params test_passwd="******"').blanks).toBe(1);
});

test('a fencing level that lacks one of its devices is left out', () => {
  const { groups, notes } = cluster(
    'primitive app Dummy',
    'primitive board stonith:fence_ipmilan params ip=10.0.0.1',
    'primitive left stonith:fence_apc',
    'primitive right stonith:external/rackpdu',
    'fencing_topology a: board left,right b: right',
  );
  expect(groups[0].resources[0].devices).toEqual([
    { node: 'a', program: 'fence_ipmilan', options: { ip: '10.0.0.1' } },
    { node: 'c', program: 'fence_apc', options: { port: 'c' } },
  ]);
  expect(ids(notes)).toEqual(['b', 'fencing-topology']);
});

test('a resource that an opt-in cluster runs nowhere gets a note', () => {
  const { notes } = cluster('primitive p ocf:own:thing', 'property symmetric-cluster=false');
  expect(ids(notes)).toEqual(['p']);
});

test('an opt-in cluster allows only the named nodes, and a template gives its agent', () => {
  const { groups } = cluster(
    'rsc_template t ocf:own:thing params x=1',
    'primitive p @t',
    'location l t 0: b',
    'property symmetric-cluster=false',
  );
  expect(groups).toMatchObject([
    { only: ['b'], resources: [{ agent: 'own:thing', parameters: { x: '1' } }] },
  ]);
});

test.each([
  'order it Mandatory: q p',
  'order it Optional: p q',
  'order it Mandatory: p:stop q',
  'colocation it 100: p q',
  'location it p rule -inf: date gt 2030-01-01',
  'rsc_ticket it site: p',
])('`%s` is listed', (constraint) => {
  const { notes } = cluster(
    'primitive p Dummy',
    'primitive q Dummy',
    'order first Mandatory: p q',
    constraint,
  );
  expect(ids(notes)).toEqual(['it']);
});

test.each([
  'ms m p',
  'clone m p meta promotable=true',
  'bundle m docker image=i primitive p',
  'xml <bundle id="m"><primitive id="p" class="ocf" provider="heartbeat" type="Dummy"/></bundle>',
])('the primitive in `%s` is listed once', (holder) => {
  const { listed, translated } = cluster('primitive p Dummy', holder);
  expect([ids(listed), translated]).toEqual([['p'], []]);
});

test.each(['shop.xml', 'shop.crm'])(
  'a damaged %s is translated or refused with a code',
  async (name) => {
    const text = read(name);
    const property = fc.property(fc.nat(text.length), fc.nat(60), (from, length) => {
      try {
        translate(text.slice(0, from) + text.slice(from + length));
      } catch (error) {
        expect(error).toMatchObject({ code: 'IMPORT_UNREADABLE' });
      }
    });
    await fc.assert(property, { numRuns: 60 });
  },
);

test('a pattern that would backtrack for ever matches nothing, and a class of POSIX matches', () => {
  expect(matches('(a+)+b', 'a'.repeat(60))).toBe(false);
  expect(matches('^db[[:digit:]]+$', 'db12')).toBe(true);
  expect(matches('!^db', 'web')).toBe(true);
});

test('groups within groups are refused, however deep they lie', () => {
  const groups = Array.from({ length: 8_000 }, (_, at) => `group g${8_000 - at} g${7_999 - at}`);
  expect(() => cluster('primitive g0 Dummy', ...groups)).toThrow(/IMPORT_UNREADABLE.*a group too/);
});

describe('no fence and no order is lost', () => {
  const pool = (name: string) => `primitive ${name} ZFS params pool=${name}`;
  const devices = 'devices="/dev/mapper/35001405000000001,/dev/mapper/35001405000000002"';
  const fence = (parameters: string) => `primitive fence stonith:fence_scsi params ${parameters}`;

  test('the disks of fence_scsi fence the only group', () => {
    expect(cluster(pool('tank'), fence(devices)).wanted.groups[0]?.resources).toMatchObject([
      { type: 'disk', parameters: { identity: 'naa.5001405000000001' } },
      { type: 'disk', parameters: { identity: 'naa.5001405000000002' } },
      { name: 'tank', needs: { length: 2 } },
    ]);
  });

  test.each([
    [[pool('tank'), fence('pcmk_host_list=a')], 1],
    [[pool('tank'), pool('pond'), fence(devices)], 2],
  ])('a group whose disks are not clear gets a blank, which `apply` refuses', (lines, count) => {
    const { blanks, text } = cluster(...lines);
    expect(blanks).toBe(count);
    expect(checkGroupsFile('groups.yaml', text, null).faults).toHaveLength(count);
  });

  test('applications that are only colocated wait for the mount, and not for each other', () => {
    const { wanted } = cluster(
      'primitive one systemd:one',
      'primitive two systemd:two',
      'primitive files Filesystem params device=/dev/sdb directory=/srv fstype=xfs',
      'colocation all inf: one two files',
    );
    expect(wanted.groups[0]?.resources.slice(2)).toMatchObject([
      { name: 'one', needs: ['files'] },
      { name: 'two', needs: ['disk-sdb', 'files'] },
    ]);
  });
});

test('critical=false is carried over, and its threshold does not become that of the database', () => {
  const { groups, notes } = cluster(
    'primitive database systemd:shop-database op monitor interval=20s start-delay=5s',
    'primitive reports systemd:shop-reports meta critical=false migration-threshold=1 multiple-active=block',
    'group shop database reports',
  );
  expect(groups[0].restarts).toBeUndefined();
  expect(groups[0].resources.map(({ critical }: { critical?: boolean }) => critical)).toEqual([
    undefined,
    false,
  ]);
  expect(notes).toEqual([
    { id: 'database', advice: 'These attributes are not carried over: start-delay.' },
    {
      id: 'reports',
      advice: 'These attributes are not carried over: migration-threshold, multiple-active.',
    },
  ]);
});
