/** Programs that do not sync all that they acknowledge rely on the mount option `sync`. */
import { mkdirSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { SMB_CLIENT } from '../../tools/contract/services/samba.ts';
import { resource } from '../support/definitions.ts';
import { type FilesystemType, LoopDisk } from '../support/loop-disk.ts';
import { prepareService, runService } from '../support/service-run.ts';

await requireKernel('Btrfs');

describe('a copy that Samba makes for a client, before the client deletes the original', {
  timeout: 120_000,
}, () => {
  /** `verb` runs on a mount that has `dirsync` and lacks `sync`. Returns what the files hold after a power loss. */
  async function afterPowerLoss(verb: 'start' | 'monitor' | null) {
    const { act, admit, write, read, shell, disk } = await runService('samba');
    await admit();
    await write('original');
    if (verb === 'start') await act('stop');
    await shell('mount -o remount,async,dirsync $disk');
    if (verb !== null)
      expect(await act(verb, { monitorTimeoutMs: 60_000 })).toMatchObject({ status: 0 });
    await shell(`${SMB_CLIENT} -c 'scopy original copy; del original'`);
    disk.cutPower('committed');
    await act('kill');
    disk.remount();
    expect(await act('start')).toMatchObject({ status: 0 });
    return await read();
  }

  it.each(['start', 'monitor'] as const)('survives a power loss after a %s', async (verb) => {
    expect(await afterPowerLoss(verb)).toEqual(['original']);
  });

  it('would be lost without the option', async () => {
    expect(await afterPowerLoss(null)).toEqual([]);
  });
});

describe('a share on a second disk of the group', { timeout: 120_000 }, () => {
  async function withShareOn(fstype: FilesystemType, mountOption?: string) {
    const service = await prepareService('samba');
    const mountPoint = `${service.home}/second`;
    mkdirSync(mountPoint);
    const disk = new LoopDisk({ image: `${mountPoint}.img`, mountPoint, fstype, mountOption });
    onTestFinished(() => disk.remove());
    disk.format();
    service.resources.unshift(
      resource('filesystem', { directory: mountPoint }, { name: 'second' }),
    );
    expect(await service.act('start')).toMatchObject({ status: 0 });
    await service.admit();
    await service.act('stop');
    await service.shell(`sed -i 's|^path = .*|path = ${mountPoint}|' $data/shares.conf`);
    expect(await service.act('start')).toMatchObject({ status: 0 });
    return { ...service, disk, mountPoint };
  }

  it.each([
    ['ext4', undefined],
    ['xfs', 'sync'],
  ] as const)('keeps a copy on %s, mounted with %s', async (fstype, option) => {
    const { act, write, shell, disk, mountPoint } = await withShareOn(fstype, option);
    expect(await act('monitor', { monitorTimeoutMs: 60_000 })).toMatchObject({ status: 0 });
    await write('original');
    await shell(`${SMB_CLIENT} -c 'scopy original copy; del original'`);
    disk.cutPower('committed');
    await act('kill');
    disk.remount();
    expect(await shell(`cat ${mountPoint}/copy`)).toBe('original\n');
  });

  it('stays writable although the share has a read-only view of it', async () => {
    const { act, shell, mountPoint } = await withShareOn('ext4');
    await act('stop');
    await shell(`mount -o remount,async ${mountPoint}; mkdir ${mountPoint}/public ${mountPoint}/view
      mount --bind -o ro ${mountPoint}/public ${mountPoint}/view`);
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await act('monitor', { monitorTimeoutMs: 60_000 })).toMatchObject({ status: 0 });
    expect(await shell(`findmnt -no FS-OPTIONS ${mountPoint}`)).toMatch(/^rw,sync/);
  });

  it('gets a warning on XFS, where a remount is not enough', async () => {
    const { complaint, mountPoint } = await withShareOn('xfs');
    expect(await complaint()).toMatchObject({
      detail: expect.stringContaining(`add the mount option sync to ${mountPoint}`),
      isRestartUnsafe: false,
    });
  });
});

describe('MariaDB', { timeout: 120_000 }, () => {
  const SQL = 'mariadb --no-defaults -N -S $run/socket -e "$sql"';

  const BY_RANGE = 'partition by range (id) (partition low values less than (10))';
  /** Each script leaves a table `orders` that has the id 1, and takes the id 15. */
  const CHANGES = {
    altered: 'alter table plain add price int; rename table plain to orders',
    'given a partition': `alter table parts add partition (partition high values less than (20));
      rename table parts to orders`,
    partitioned:
      'alter table plain partition by hash (id) partitions 3; rename table plain to orders',
    'created with partitions': `create table orders (id int) partition by key (id) partitions 2;
      insert into orders values (1)`,
  };

  it.each([
    ['ext4', 'lost'],
    ['ext4', 'committed'],
    ['xfs', 'committed'],
  ] as const)(
    'keeps tables that were changed before a power loss, on %s with its journal %s',
    async (fstype, journal) => {
      const { act, shell, disk } = await prepareService('mariadb', { fstype });
      expect(await act('start')).toMatchObject({ status: 0 });
      expect(await act('monitor', { monitorTimeoutMs: 60_000 })).toMatchObject({ status: 0 });
      for (const [index, [what, change]] of Object.entries(CHANGES).entries()) {
        const sql = `create database shop${index}; use shop${index};
        create table plain (id int) select 1 id; create table parts (id int) ${BY_RANGE} select 1 id`;
        await shell(`${SQL}; sync -f $data`, { sql });
        await shell(SQL, {
          sql: `use shop${index}; ${change}; insert into orders (id) values (15)`,
        });
        disk.cutPower(journal);
        await act('kill');
        disk.remount();
        expect(await act('start'), what).toMatchObject({ status: 0 });
        expect(await shell(SQL, { sql: `select sum(id) from shop${index}.orders` }), what).toBe(
          '16\n',
        );
      }
    },
  );

  it.each([
    ['ext4', 0],
    ['xfs', 190],
  ] as const)(
    'starts on %s with a definition that lacks `sync`, and its monitor answers %i',
    async (fstype, status) => {
      const { act, shell } = await prepareService('mariadb', { fstype, mountOption: 'defaults' });
      expect(await act('start')).toMatchObject({ status: 0 });
      expect(await shell('findmnt -no FS-OPTIONS $disk')).toMatch(/^rw,sync/);
      expect(await act('monitor', { monitorTimeoutMs: 60_000 })).toMatchObject({ status });
    },
  );
});

describe('Btrfs, which leaves a rename in memory in spite of `sync`', { timeout: 120_000 }, () => {
  it.each(['samba', 'opensmtpd', 'mariadb'])('gets no new data of %s', async (type) => {
    const { expectRefusal } = await prepareService(type, { fstype: 'btrfs' });
    await expectRefusal('SERVICE_DATA_UNSUITABLE', 'on ext4 or XFS');
  });

  it('keeps serving the data that it has, with a warning', async () => {
    const { act, shell, complaint } = await prepareService('nginx', { fstype: 'btrfs' });
    await shell('mkdir -p $data/www');
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await complaint()).toMatchObject({
      detail: expect.stringContaining('Btrfs ignores'),
      isRestartUnsafe: false,
    });
  });

  it('is fine for a program that syncs', async () => {
    const { act } = await prepareService('redis', { fstype: 'btrfs' });
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await act('monitor', { monitorTimeoutMs: 60_000 })).toMatchObject({ status: 0 });
  });
});
