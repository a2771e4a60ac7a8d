/** Programs that do not sync all that they acknowledge rely on the mount option `sync`. */
import { describe, expect, it } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { SMB_CLIENT } from '../../tools/contract/services/samba.ts';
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

describe('Btrfs, which leaves a rename in memory in spite of `sync`', { timeout: 120_000 }, () => {
  it.each(['nginx', 'samba', 'opensmtpd'])('gets no new data of %s', async (type) => {
    const { expectRefusal } = await prepareService(type, { fstype: 'btrfs' });
    await expectRefusal('SERVICE_DATA_UNSUITABLE', 'put the directory on ext4 or XFS');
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
