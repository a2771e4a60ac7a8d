/** Programs that do not sync all that they acknowledge rely on a mount option. */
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
  /** `verb` runs on a mount as version 0.1.0 defined it. Returns what the files hold after a power loss. */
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

  it('gets a warning on XFS, where a remount is not enough', async () => {
    const { complaint, mountPoint } = await withShareOn('xfs');
    expect(await complaint()).toMatchObject({
      detail: expect.stringContaining(`${mountPoint} needs the mount option sync`),
      isRestartUnsafe: false,
    });
  });
});

describe('MariaDB', { timeout: 120_000 }, () => {
  const SQL = 'mariadb --no-defaults -N -S $run/socket -e "$sql"';

  it.each(['ext4', 'xfs'] as const)(
    'keeps a table that was altered before a power loss on %s',
    async (fstype) => {
      const { act, shell, disk } = await prepareService('mariadb', { fstype });
      expect(await act('start')).toMatchObject({ status: 0 });
      expect(await act('monitor', { monitorTimeoutMs: 60_000 })).toMatchObject({ status: 0 });
      const sql = 'create database shop; use shop; create table draft (id int) select 1 id';
      await shell(`${SQL}; sync -f $data`, { sql });
      await shell(SQL, {
        sql: 'use shop; alter table draft add price int default 7; rename table draft to orders',
      });
      disk.cutPower('lost');
      await act('kill');
      disk.remount();
      expect(await act('start')).toMatchObject({ status: 0 });
      expect(await shell(SQL, { sql: 'select price from shop.orders' })).toBe('7\n');
    },
  );

  it('starts on a mount as version 0.1.0 defined it, with a warning', async () => {
    const { act, complaint } = await prepareService('mariadb', { mountOption: 'defaults' });
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await complaint()).toMatchObject({
      detail: expect.stringContaining('needs the mount option dirsync'),
      isRestartUnsafe: false,
    });
  });
});

describe('Btrfs, which leaves a rename in memory in spite of `sync`', { timeout: 120_000 }, () => {
  it.each(['nginx', 'samba', 'opensmtpd', 'mariadb'])('gets no new data of %s', async (type) => {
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
