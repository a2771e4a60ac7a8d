/**
 * The contract of every type of service, held against the real program: it runs on its own data, or it does not start.
 * A type takes part through its fixture in `services/`.
 */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { Setup } from '../../../src/resources/services/setup.ts';
import { prepareService, type ServiceRun } from '../../resources/support/service-run.ts';
import { until } from '../until.ts';
import { nodeContract } from './service-on-node.ts';
import { expectNewData, serving, start, takeOver } from './service-steps.ts';
import type { ServiceFixture } from './services/fixture.ts';

const DEGRADED = 190;
const IN_NAMESPACES = 'exec unshare --net --ipc --pid --fork --kill-child --mount-proc';
const OLD_SERVER = `ip link set lo up
mount -t tmpfs -o mode=755 none /run
private() {
  for path; do cp -a --parents $path $home; mount --bind $home$path $path; done
}
`;

export function serviceContract(type: string, fixture: ServiceFixture): void {
  describe(`the type ${type}`, { timeout: 300_000 }, () => {
    it('serves existing data, or leaves them alone until they are converted', () =>
      existingData(type, fixture));
    it('creates no data in place of missing ones, until that is accepted', () =>
      missingData(type, fixture));
    it('serves a restored backup only after it is accepted', () => restore(type));
    it('notices a backup that was copied over its files', () => restoreInPlace(type));
    it('is at worst degraded after the usual hardening', () => hardening(type, fixture));
    it('refuses data on a local disk, and warns of them while it runs', () =>
      localData(type, fixture));
    it('needs no operator after a power loss at any step of its first start', async () =>
      interruptedFirstStarts(await prepareService(type)));
    it.each(['ext4', 'xfs'] as const)(
      'needs no operator after brief I/O errors on %s',
      async (fstype) => ioErrors(await prepareService(type, { fstype }), 2),
    );
    if (fixture.service.saving !== undefined) savingContract(type, fixture);
    nodeContract(type, fixture);
  });
}

/** For a server that can stop saving its writes. A start cannot see that, so the finding must outlive the server. */
function savingContract(type: string, fixture: ServiceFixture): void {
  const saving = assertDefined(fixture.saving, `the scripts that stop ${type} from saving`);
  const notSaving = async () => {
    const service = await serving(type);
    await service.shell(saving.turnOff);
    await service.write('later');
    await service.shell(saving.dump);
    return service;
  };

  it.each(['stop', 'stop before any check', 'power loss', 'crash', 'shutdown'])(
    'does not start without unsaved writes after a %s, and its remedy brings them back',
    async (end) => {
      const service = await notSaving();
      const { act, shell, disk, records } = service;
      if (end !== 'stop before any check') await service.complaint();
      if (end === 'power loss') disk.cutPower('lost');
      if (end === 'shutdown') await shell(saving.shutDown);
      await act(end === 'crash' || end === 'power loss' ? 'kill' : 'stop');
      disk.remount();
      // The next epoch begins without a finding in the cluster's state.
      records.judgeRestart(type, null);
      await service.expectRefusal('SERVICE_DATA_UNSUITABLE');
      await act('stop');
      const rescue = /on that node `(.*?)`/.exec((await act('start')).detail)?.[1];
      await shell(assertDefined(rescue, 'a second refusal with a command'));
      records.accept(type);
      await start(service);
      await takeOver(service);
      expect(await service.read()).toEqual(['first', 'later']);
      expect(await act('monitor')).toMatchObject({ status: 0 });
    },
  );

  it('starts after a repair of unsaved writes that no check has seen', async () => {
    const service = await notSaving();
    await service.complaint();
    await service.shell(saving.turnOn);
    service.disk.cutPower('lost');
    await takeOver(service);
    expect(await service.read()).toEqual(['first', 'later']);
  });
}

async function existingData(type: string, { existing }: ServiceFixture): Promise<void> {
  const service = await prepareService(type);
  await service.shell(`${IN_NAMESPACES} sh -ec "$script"`, { script: OLD_SERVER + existing.make });
  if (existing.refusal !== undefined) {
    await service.expectRefusal(existing.refusal.code, existing.refusal.advice);
    expect(service.records.expected(type).kind).toBe('any-or-none');
    await service.shell(existing.refusal.convert);
  }
  await start(service);
  expect(service.records.expected(type).kind).toBe('recorded');
  await service.write('new');
  await service.act('stop');
  await takeOver(service);
  expect(await service.read()).toEqual(['new', 'old']);
}

async function missingData(type: string, { essentials }: ServiceFixture): Promise<void> {
  const service = await serving(type);
  const { act, shell, records } = service;
  await act('stop');
  for (const path of essentials) {
    await shell(`mv ${path} $disk/aside`);
    await service.expectRefusal('SERVICE_DATA_MISSING');
    await shell(`mv -T $disk/aside ${path}`);
  }
  await shell('mv $data $disk/aside');
  await service.expectRefusal('SERVICE_DATA_MISSING');
  await shell('mkdir $data');
  await service.expectRefusal('SERVICE_DATA_MISSING');
  await shell('mv -T $disk/aside $data');
  await start(service);
  expect(await service.read()).toEqual(['first']);

  await act('kill');
  service.disk.format();
  records.accept(type);
  await service.expectRefusal('SERVICE_DATA_MISSING');
  records.accept(type, { empty: true });
  await expectNewData(service);
}

async function restore(type: string): Promise<void> {
  const service = await serving(type);
  const { act, shell } = service;
  await act('stop');
  await shell('cp -a $disk $home/backup');
  await start(service);
  await service.write('later');
  await act('stop');
  await shell('rm -r $disk/*; cp -a $home/backup/* $disk');
  await service.expectRefusal('SERVICE_DATA_DIFFERENT');
  service.records.accept(type);
  await start(service);
  expect(service.records.expected(type).kind).toBe('recorded');
  service.disk.cutPower('lost');
  await takeOver(service);
  expect(await service.read()).toEqual(['first']);
}

/** The backup is taken while the service runs, and overwrites the same files. So their birth times stay. */
async function restoreInPlace(type: string): Promise<void> {
  const service = await serving(type);
  const { act, shell } = service;
  await shell('cp -a $disk $home/backup || true # A file of the running server may vanish.');
  await service.write('later');
  await act('stop');
  await shell('cp -a $disk $home/newest; cp -a $home/backup/. $disk');
  await service.expectRefusal('SERVICE_DATA_DIFFERENT', /outdated copy from .* UTC/);
  await shell('cp -a $home/newest/. $disk');
  await start(service);
  expect(await service.read()).toEqual(['first', 'later']);

  await act('kill');
  await shell('cp -a $home/newest/. $disk');
  await service.expectRefusal('SERVICE_DATA_DIFFERENT', /outdated copy/);
}

async function hardening(type: string, { harden }: ServiceFixture): Promise<void> {
  const service = await serving(type);
  const alive = { status: expect.toBeOneOf([0, DEGRADED]) };
  // With this start timeout, a service that only counts as busy has no time left.
  const monitor = () => service.act('monitor', { startTimeoutMs: 0 });
  await service.shell(harden);
  expect(await monitor()).toMatchObject(alive);
  expect(await service.act('stop')).toMatchObject({ status: 0, detail: '' });
  expect(await service.act('start')).toMatchObject(alive);
  expect(await monitor()).toMatchObject(alive);
  await service.write('second');
  expect(await service.read()).toEqual(['first', 'second']);
}

async function localData(type: string, { localPlace }: ServiceFixture): Promise<void> {
  const service = await serving(type);
  const { act, shell } = service;
  await act('stop');
  await shell('mkdir $home/empty; mount --bind $home/empty $data');
  await service.expectRefusal('SERVICE_DATA_LOCAL');
  await shell('umount $data');

  await start(service);
  await shell(localPlace);
  expect(await service.complaint()).toMatchObject({
    status: DEGRADED,
    code: 'SERVICE_DATA_LOCAL',
    isRestartUnsafe: true,
  });
  await act('stop');
  await service.expectRefusal('SERVICE_DATA_LOCAL');
}

export async function interruptedFirstStarts(service: ServiceRun): Promise<void> {
  for (let step = 1; ; step++) {
    const moment = await startUntilPowerLoss(service, step);
    await service.act('kill');
    service.disk.remount();
    await expectNewData(service).catch((cause: unknown) => {
      throw new Error(`after a power loss that followed ${moment ?? 'the start'}`, { cause });
    });
    if (moment === null) return expect(step).toBeGreaterThan(3);
    await service.act('kill');
    service.disk.format();
    service.records.accept(service.type, { empty: true });
  }
}

/**
 * Cuts the power after a step, counted from 1, and returns its name. A step is a command that changes the disk, or the
 * commit of the record. If the start has fewer steps, the power goes when the service is ready, and the result is null.
 */
async function startUntilPowerLoss(service: ServiceRun, step: number): Promise<string | null> {
  const { disk, records, shell } = service;
  let moment: string | null = null;
  let steps = 0;
  const count = (name: string, journal: 'committed' | 'lost'): void => {
    if (++steps !== step) return;
    moment = name;
    disk.cutPower(journal);
    throw new Error('the power is gone');
  };
  const listing = () => shell("find $disk -printf '%p %m %U:%G %s\\n'");
  const { run } = Setup.prototype;
  const commit = records.commit.bind(records);
  onTestFinished(() => void vi.restoreAllMocks());
  // Each loss is the worst for its moment: names without contents after a command, and not even names after the commit.
  vi.spyOn(Setup.prototype, 'run').mockImplementation(async function (
    this: Setup,
    ...argv: string[]
  ) {
    const before = await listing();
    await run.apply(this, argv);
    if ((await listing()) !== before) count(argv.join(' '), 'committed');
  });
  vi.spyOn(records, 'commit').mockImplementation(async (...request) => {
    await commit(...request);
    count('the commit', 'lost');
  });
  const outcome = await service.act('start').catch((error: unknown) => error);
  vi.restoreAllMocks();
  if (moment !== null) return moment;
  expect(outcome).toMatchObject({ status: 0 });
  disk.cutPower('committed');
  return null;
}

/**
 * A client writes before, during and after each error. Then the disk is mounted again, as the cluster does before any
 * restart that follows a lost write.
 */
export async function ioErrors(service: ServiceRun, rounds: number): Promise<void> {
  await expectNewData(service);
  const acknowledged = ['first'];
  let attempts = 0;
  let failures = 0;
  const attempt = async (): Promise<void> => {
    const word = `word${attempts++}`;
    await service.write(word).then(
      () => acknowledged.push(word),
      () => failures++,
    );
  };
  for (let round = 0; round < rounds; round++) {
    const before = { acknowledged: acknowledged.length, failures };
    let isWriting = true;
    const writer = (async () => {
      while (isWriting) await attempt();
    })();
    try {
      await until(() => acknowledged.length > before.acknowledged + 1);
      await service.disk.failWrites(() => until(() => failures > before.failures));
      const attemptsSoFar = attempts;
      await until(() => attempts > attemptsSoFar + 1);
    } finally {
      isWriting = false;
      await service.act('kill');
      await writer;
    }
    await takeOver(service);
    expect(await service.read(), 'acknowledged words').toEqual(
      expect.arrayContaining(acknowledged),
    );
  }
  await service.write('last');
}
