/** A backup over the same files is noticed, and the true data are never taken for one. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { syncArgv } from '../../../src/linux/process/portable-commands.ts';
import { Setup } from '../../../src/resources/services/setup.ts';
import { runService, type ServiceRun, stoppedService } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const MINUTE_MS = 60_000;

function shiftWallClock(byMs: number): void {
  const { now } = Date;
  const spy = vi.spyOn(Date, 'now').mockImplementation(() => now() + byMs);
  onTestFinished(() => spy.mockRestore());
}

async function expectStart({ act }: ServiceRun): Promise<void> {
  expect(await act('start')).toMatchObject({ status: 0, detail: '' });
}

it.each(['postgresql', 'mariadb', 'redis'])(
  '%s notices a backup without the marker file, and serves it once it is accepted',
  async (type) => {
    const service = await stoppedService(type);
    const { act, shell } = service;
    await shell('cp -a $data $home/backup; rm $home/backup/holdfast.id');
    await expectStart(service);
    await service.write('later');
    await act('stop');
    await shell('cp -r $home/backup/. $data');
    await service.expectRefusal('SERVICE_DATA_DIFFERENT', /changed after the service had stopped/);
    await act('stop');
    await service.expectRefusal('SERVICE_DATA_DIFFERENT');
    service.records.accept(type);
    await expectStart(service);
    expect(await service.read()).toContain('first');
  },
);

it.each(['postgresql', 'mariadb', 'redis'])(
  '%s starts after a power loss behind its stop, new owners and new settings',
  async (type) => {
    const service = await stoppedService(type);
    service.disk.cutPower('lost');
    service.disk.remount();
    await service.shell('chown -R root $data; touch $data/*.c*nf');
    await expectStart(service);
  },
);

it('a stamp that the cluster never got ends the seal all the same', async () => {
  const service = await stoppedService('redis');
  vi.spyOn(service.records, 'stamp').mockReturnValue();
  await expectStart(service);
  await service.write('later');
  service.disk.cutPower('lost');
  await service.act('kill');
  service.disk.remount();
  await expectStart(service);
  expect(await service.read()).toEqual(['first', 'later']);
});

it('a node whose clock is a year behind serves the data, and still notices a backup', async () => {
  const service = await stoppedService('redis');
  await service.shell('cp -a $data $home/backup');
  shiftWallClock(-365 * 24 * 60 * MINUTE_MS);
  await expectStart(service);
  await service.act('kill');
  await expectStart(service);
  await service.act('kill');
  await service.shell('cp -a $home/backup/. $data');
  await service.expectRefusal('SERVICE_DATA_DIFFERENT', /outdated/);
});

it('the monitor stamps once a minute, and warns of a restore under the running server', async () => {
  const { act, shell, complaint, expectRefusal } = await runService('nginx');
  await shell('cp -a $data $home/backup');
  const marker = () => shell('cat $data/holdfast.id');
  const before = await marker();
  shiftWallClock(MINUTE_MS);
  expect(await act('monitor')).toMatchObject({ status: 0 });
  expect(await marker()).not.toBe(before);
  await shell('cp -a $home/backup/. $data');
  expect(await complaint()).toMatchObject({
    code: 'SERVICE_DATA_DIFFERENT',
    isRestartUnsafe: true,
  });
  await act('stop');
  await expectRefusal('SERVICE_DATA_DIFFERENT', /outdated/);
});

it('a full disk takes a stamp', async () => {
  const service = await stoppedService('nginx');
  const before = await service.shell('cat $data/holdfast.id; ! cat /dev/zero > $disk/ballast');
  await expectStart(service);
  expect(await service.shell('cat $data/holdfast.id')).not.toBe(before);
});

it('a marker that cannot be written prevents no start, neither behind a seal nor after a crash', async () => {
  const service = await stoppedService('redis');
  const { act, shell } = service;
  await shell('chown root $data/holdfast.id');
  await expectStart(service);
  await service.write('later');
  await act('kill');
  await expectStart(service);
  shiftWallClock(MINUTE_MS);
  expect(await service.complaint()).toMatchObject({
    detail: expect.stringContaining('holdfast.id'),
    isRestartUnsafe: false,
  });
  expect(await act('stop')).toMatchObject({
    status: 0,
    detail: expect.stringMatching(/not sealed/),
  });
});

it('a first start in the year 2000 writes a stamp that later starts can read', async () => {
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.UTC(2000, 0));
  onTestFinished(() => clock.mockRestore());
  const service = await stoppedService('redis');
  await expectStart(service);
  await service.act('stop');
  clock.mockRestore();
  await expectStart(service);
});

it('a stop syncs the control files before it seals them', async () => {
  const { act } = await runService('redis');
  const run = vi.spyOn(Setup.prototype, 'run');
  onTestFinished(() => run.mockRestore());
  await act('stop');
  expect(run.mock.calls).toEqual([
    expect.arrayContaining([...syncArgv('contents-and-times')]),
    expect.arrayContaining(['sh']),
  ]);
});

it('a server that has crashed gets no seal, because its last writes may not be durable', async () => {
  const { act, shell, records } = await runService('redis');
  await shell('kill -KILL $(cat $run/pid)');
  await expect.poll(() => act('monitor'), { timeout: 30_000 }).toMatchObject({ status: 7 });
  await act('stop');
  expect(records.expected('redis')).toMatchObject({ stamp: { atMs: expect.any(Number) } });
  expect(records.expected('redis')).not.toHaveProperty('stamp.seal');
});
