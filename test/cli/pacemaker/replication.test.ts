/** DRBD becomes a mirror, and a promotable PostgreSQL a replicated database. */
import { describe, expect, it } from 'vitest';
import { adviceOn, errorsIn, imported, outline, withDisks } from './imported.ts';

const drbd = (name: string, holder = `ms ms-${name} ${name} meta notify=true`) =>
  `primitive ${name} ocf:linbit:drbd params drbd_resource=${name}\n${holder}`;
const mount = (name: string, device: string, fstype = 'ext4') =>
  `primitive ${name} Filesystem params device="${device}" directory=/srv/${name} fstype=${fstype}`;
const on = (name: string) =>
  `colocation with-${name} inf: shop ms-${name}:Master\norder after-${name} inf: ms-${name}:promote shop:start`;
const APP = 'primitive app systemd:shop';
const ADDRESS = 'primitive ip IPaddr2 params ip=192.0.2.10 cidr_netmask=24';

describe('DRBD', () => {
  it.each([
    [
      'a device number',
      [drbd('r0'), mount('a', '/dev/drbd0'), on('r0')],
      'a',
      'mirror-drbd0:mirror a:filesystem',
    ],
    [
      'a promotable clone and a link',
      [
        drbd('r0', 'clone ms-r0 r0 meta promotable=true'),
        mount('a', '/dev/drbd/by-res/r0'),
        on('r0'),
      ],
      'a',
      'mirror-r0:mirror a:filesystem',
    ],
    [
      'two volumes',
      [
        drbd('r0'),
        mount('a', '/dev/drbd/by-res/r0/0'),
        mount('b', '/dev/drbd/by-res/r0/1'),
        on('r0'),
      ],
      'a b',
      'mirror-r0:mirror mirror-r0-1:mirror a:filesystem b:filesystem',
    ],
    [
      'two resources',
      [
        drbd('r0'),
        drbd('r1'),
        mount('a', '/dev/drbd0'),
        mount('b', '/dev/drbd1'),
        on('r0'),
        on('r1'),
      ],
      'a b',
      'mirror-drbd0:mirror mirror-drbd1:mirror a:filesystem b:filesystem',
    ],
    [
      'LVM',
      [
        drbd('r0'),
        'primitive lvm LVM-activate params vgname=data',
        mount('a', '/dev/data/a'),
        on('r0'),
      ],
      'lvm a',
      'mirror-data:mirror vg-data:volume-group a:filesystem',
    ],
    [
      'a label',
      [drbd('r0'), mount('a', 'LABEL=shop', 'none'), on('r0')],
      'a',
      'mirror-shop:mirror a:filesystem',
    ],
    ['automatic promotion', [mount('a', '/dev/drbd7')], 'a', 'mirror-drbd7:mirror a:filesystem'],
    [
      'no constraint at all',
      [drbd('r0'), mount('a', '/dev/drbd0')],
      'a',
      'mirror-drbd0:mirror a:filesystem',
    ],
  ])('with %s becomes mirrors, whose disks are blank', (_, statements, members, storage) => {
    const { groups, listed, text } = imported(...statements, APP, `group shop ${members} app`);
    expect(outline(groups)).toEqual([`${storage} app:systemd`]);
    expect(groups[0]?.resources[0]?.['legs']).toEqual({ alpha: null, beta: null });
    expect(listed).toEqual([]);
    expect(errorsIn(text)).not.toEqual([]);
    expect(errorsIn(withDisks(text))).toEqual([]);
  });

  it.each([
    ['ip server', '', 'ip:floating-ip server:nfs-server'],
    [
      'ip server share',
      'primitive share exportfs params directory=/srv/a/files clientspec=192.0.2.0/24 fsid=1',
      'server:nfs-server share:nfs-export ip:floating-ip',
    ],
  ])('keeps an NFS server in the group `%s`', (members, share, rest) => {
    const server = 'primitive server nfsserver params nfs_shared_infodir=/srv/a/state';
    const { groups, text } = imported(
      drbd('r0'),
      mount('a', '/dev/drbd0'),
      ADDRESS,
      server,
      share,
      `group shop a ${members}`,
      on('r0'),
    );
    expect(outline(groups)).toEqual([`mirror-drbd0:mirror a:filesystem ${rest}`]);
    expect(errorsIn(withDisks(text))).toEqual([]);
  });

  it('leaves a blank for the state of an NFS server that names no place for it', () => {
    const { groups } = imported(
      mount('a', '/dev/drbd0'),
      ADDRESS,
      'primitive server nfsserver',
      'group shop a ip server',
    );
    expect(groups[0]?.resources.at(-1)).toMatchObject({ type: 'nfs-server', directory: null });
  });

  it('says in the file that the data must be copied first', () => {
    const { text, migrations } = imported(
      drbd('r0'),
      mount('a', '/dev/drbd0'),
      'group shop a',
      on('r0'),
    );
    expect(migrations).toEqual([
      { id: 'shop', advice: expect.stringContaining('docs/install/from-pacemaker.md') },
    ]);
    expect(text).toMatch(/^# A new mirror is empty/);
  });

  it('gives an agent the device of the mirror, and says so', () => {
    const unit = 'primitive lun iSCSILogicalUnit params path=/dev/drbd/by-res/r0 lun=1';
    const result = imported(drbd('r0'), unit, 'group shop lun', on('r0'));
    const path = '/dev/mapper/holdfast+shop+mirror--r0';
    expect(result.groups[0]?.resources[1]?.['parameters']).toEqual({ path, lun: '1' });
    expect(adviceOn(result, 'lun')).toContain(path);
  });

  it('does not guess the two nodes among three', () => {
    const three = ['node gamma', drbd('r0'), mount('a', '/dev/drbd0'), 'group shop a', on('r0')];
    const legsOf = (...more: string[]) =>
      imported(...three, ...more).groups[0]?.resources[0]?.['legs'];
    expect(legsOf()).toBeNull();
    expect(legsOf('location away ms-r0 -inf: beta')).toEqual({ alpha: null, gamma: null });
  });

  it('leaves a disk beside it a shared one, and needs no power fence', () => {
    const pdu = 'primitive pdu stonith:fence_apc';
    const { groups } = imported(
      drbd('r0'),
      mount('a', '/dev/drbd0'),
      mount('b', '/dev/sdb'),
      pdu,
      'group shop a b',
      on('r0'),
    );
    expect(outline(groups)).toEqual([
      'mirror-drbd0:mirror a:filesystem disk-sdb:disk b:filesystem',
    ]);
  });

  it('with two primaries is listed, and leaves a blank', () => {
    const { groups, listed } = imported(
      drbd('r0', 'ms ms-r0 r0 meta master-max=2'),
      APP,
      'group shop app',
      on('r0'),
    );
    expect(outline(groups)).toEqual(['r0:? app:systemd']);
    expect(listed).toMatchObject([{ id: 'r0', top: 'ms-r0' }]);
  });

  it('does not make the ban of its fence handler permanent', () => {
    const ban =
      'location drbd-fence-by-handler-r0-ms-r0 ms-r0 rule $role=Master -inf: #uname ne alpha';
    const result = imported(drbd('r0'), APP, 'group shop app', on('r0'), ban);
    expect(result.groups[0]?.['never']).toBeUndefined();
    expect(adviceOn(result, 'drbd-fence-by-handler-r0-ms-r0')).toContain('outdated');
  });
});

describe('a promotable PostgreSQL', () => {
  const paf = (parameters: string) =>
    `primitive pg pgsqlms params ${parameters}\nclone db pg meta promotable=true`;
  const BESIDE = [
    ADDRESS,
    'colocation c inf: ip db:Promoted',
    'order o Mandatory: db:promote ip:start symmetrical=false',
  ].join('\n');

  it('of PAF keeps its directory, port, user and program, and gets its address first', () => {
    const { groups, text, migrations } = imported(
      paf('pgdata=/etc/pg datadir=/srv/pg/17/ pgport=5433 system_user=pg bindir=/opt/pg/bin'),
      BESIDE,
    );
    expect(groups).toEqual([
      {
        name: 'db',
        resources: [
          { name: 'pg-data', type: 'replicated', directory: '/srv/pg', nodes: ['alpha', 'beta'] },
          { name: 'ip', type: 'floating-ip', address: '192.0.2.10/24', device: 'eth0' },
          {
            name: 'pg',
            type: 'postgresql',
            directory: '/srv/pg/17',
            port: 5433,
            user: 'pg',
            program: '/opt/pg/bin/postgres',
          },
        ],
      },
    ]);
    expect(errorsIn(text)).toEqual([]);
    expect(migrations).toEqual([{ id: 'db', advice: expect.stringContaining('--one-leg') }]);
  });

  it('of `pgsql` takes its nodes from `node_list`, keeps both addresses, and names the other parameters', () => {
    const result = imported(
      'node gamma',
      'primitive pg pgsql params rep_mode=sync node_list="gamma alpha" master_ip=192.0.2.11 restore_command=true',
      'primitive stream IPaddr2 params ip=192.0.2.11',
      `ms db pg\n${ADDRESS}\ngroup addresses ip stream`,
      'colocation c inf: addresses db:Master\norder o inf: db:promote addresses:start',
    );
    expect(outline(result.groups)).toEqual([
      'pg-data:replicated ip:floating-ip stream:floating-ip pg:postgresql',
    ]);
    expect(result.groups[0]?.resources[0]).toMatchObject({
      directory: '/var/lib/pgsql',
      nodes: ['alpha', 'gamma'],
    });
    expect(adviceOn(result, 'pg')).toContain('rep_mode, node_list, master_ip, restore_command');
  });

  it.each([
    'pgdata=/data',
    'pgdata=/etc/postgresql/17/main',
    'rule #uname eq alpha pgdata=/srv/a/data',
  ])(
    'with `%s` gets no guessed directory, in which an empty database would be created',
    (parameters) => {
      const directories = imported(paf(parameters), BESIDE).groups[0]?.resources.map(
        (each) => each['directory'],
      );
      expect(directories).toEqual([null, undefined, null]);
    },
  );

  it('without an address gets a blank for one', () => {
    expect(imported(paf('pgdata=/srv/pg/data')).groups[0]?.resources[1]).toMatchObject({
      type: 'floating-ip',
      address: null,
    });
  });

  it('leaves a blank beside the address of its standby', () => {
    const reader =
      'primitive reader IPaddr2 params ip=192.0.2.12\ncolocation r inf: reader db:Slave';
    const result = imported(paf('pgdata=/srv/pg/data'), BESIDE, reader);
    expect(outline(result.groups)).toEqual([
      'pg-data:replicated ip:floating-ip pg:postgresql',
      'pg:? reader:floating-ip',
    ]);
    expect(adviceOn(result, 'r')).toContain('standby');
  });

  it('lets a client that only waits for it run elsewhere', () => {
    const { groups } = imported(
      paf('pgdata=/srv/pg/data'),
      BESIDE,
      APP,
      'order w inf: db:promote app:start',
    );
    expect(groups[1]).toMatchObject({ name: 'app', after: ['db'] });
  });
});
