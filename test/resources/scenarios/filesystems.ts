/** What a failover must never mount, and how a busy or broken mount comes down. */
import { deepEqual, equal, match, notEqual, throws } from 'node:assert/strict';
import { constants, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { mountAt } from '../../../src/linux/mounts.ts';
import { startLongLived } from '../../../src/linux/process/long-lived.ts';
import { trackFork } from '../../../src/linux/process/pending-forks.ts';
import { FilesystemAgent } from '../../../src/resources/storage/filesystem/agent.ts';
import { destroy } from '../../lease/guardian/support/guardian-process.ts';
import { isAlive } from '../../linux/support/alive.ts';
import { until } from '../../tools/until.ts';
import { contextOf, deviceOf, filesystemOn } from '../support/definitions.ts';
import type { DiskStage } from '../support/disk-stage.ts';
import { must, works } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';
import { filesystem, JOURNALED } from './labs.ts';

const context = contextOf();
const calm = new AbortController().signal;

export function filesystemScenarios(disks: DiskStage): readonly Scenario[] {
  const on = (device: string, parameters: Readonly<Record<string, Parameter>>) =>
    filesystemOn({ device, directory: disks.directory('story'), ...parameters });
  const fresh = async () => {
    await filesystem.kill(on('/dev/null', { fstype: 'ext4' }), context);
    disks.destroy();
  };
  const refused = async (definition: ReturnType<typeof on>, code: string) => {
    equal((await filesystem.start(definition, context)).code, code);
    const sameDirectory = on('/dev/null', { fstype: 'ext4' });
    equal((await filesystem.monitor(sameDirectory, context)).status, 7, 'nothing stays mounted');
  };
  const scenarios: readonly Scenario[] = [
    {
      name: 'a file system without a journal is refused, whatever it calls itself',
      run: async () => {
        await refused(on(disks.disk('ext2', 'ext2'), { fstype: 'ext4' }), 'NO_JOURNAL');
        const honest = on('/dev/null', { fstype: 'ext2' });
        equal((await filesystem.start(honest, context)).code, 'NO_JOURNAL');
        const bare = disks.disk('bare', 'ext4', '-O', '^has_journal');
        await refused(on(bare, { fstype: 'ext4' }), 'NO_JOURNAL');
      },
    },
    {
      name: 'a mount that gives up barriers is refused, also when the superblock asks for it',
      run: async () => {
        const disk = disks.disk('barrier', 'ext4');
        for (const options of ['nobarrier', 'noatime,barrier=0']) {
          await refused(on(disk, { fstype: 'ext4', options }), 'BARRIER_REFUSED');
        }
        await refused(on(disk, { fstype: 'ext4', options: ['noload'] }), 'NO_JOURNAL');
        must('tune2fs', '-o', 'nobarrier', disk);
        await refused(on(disk, { fstype: 'ext4' }), 'BARRIER_REFUSED');
        must('tune2fs', '-o', '^nobarrier', '-E', 'mount_opts=nobarrier', disk);
        await refused(on(disk, { fstype: 'ext4' }), 'BARRIER_REFUSED');
      },
    },
    {
      name: 'a disk that hides a cache from the kernel does not stay mounted',
      run: async () => {
        const disk = on(disks.disk('hides', 'ext4'), { fstype: 'ext4' });
        const hiding = { clock, deviceOf, hiddenCache: async () => 'sda' };
        const agent = new FilesystemAgent(hiding);
        equal((await agent.start(disk, context)).code, 'WRITE_CACHE_HIDDEN');
        equal((await agent.monitor(disk, context)).status, 7);
        equal((await filesystem.start(disk, context)).status, 0, 'it hides nothing');
      },
    },
    {
      name: 'a disk that carries something else is refused',
      run: async () => {
        await refused(on(disks.disk('xfs', 'xfs'), { fstype: 'ext4' }), 'FILESYSTEM_TYPE_MISMATCH');
        await refused(on(disks.disk('empty', ''), { fstype: 'xfs' }), 'FILESYSTEM_TYPE_MISMATCH');
        await refused(on('/dev/no-such-disk', { fstype: 'xfs' }), 'DEVICE_UNREADABLE');
      },
    },
    {
      name: 'a device that is mounted elsewhere, and a directory that is taken, are refused',
      run: async () => {
        const disk = disks.disk('elsewhere', 'ext4');
        const there = disks.directory('elsewhere');
        must('mount', disk, there);
        await refused(on(disk, { fstype: 'ext4' }), 'FILESYSTEM_BUSY');
        const other = on(disks.disk('other', 'ext4'), { fstype: 'ext4', directory: there });
        equal((await filesystem.start(other, context)).code, 'FILESYSTEM_BUSY');
        equal((await filesystem.stop(on(disk, { fstype: 'ext4' }), context)).status, 0);
        equal((await filesystem.kill(other, context)).status, 0);
        equal(mountAt(there)?.source, disk, 'it belongs to others, and stays');
        must('umount', there);
      },
    },
    {
      name: 'a disk that a child of ours still claims, since it does not run its own program yet, is waited for',
      run: async () => {
        const disk = disks.disk('unborn', 'ext4');
        const definition = on(disk, { fstype: 'ext4' });
        const copies = await open(disk, constants.O_RDONLY | constants.O_EXCL);
        equal((await filesystem.start(definition, context)).code, 'MOUNT_FAILED', 'claimed');
        void trackFork(clock.after(100, calm).then(() => copies.close()));
        equal((await filesystem.start(definition, context)).status, 0);
        await filesystem.stop(definition, context);
      },
    },
    {
      name: 'what was written and synced is there after the mount was torn away, journal replayed',
      run: async () => {
        const definition = on(disks.disk('replay', 'ext4'), { fstype: 'ext4' });
        equal((await filesystem.start(definition, context)).status, 0);
        const file = join(String(definition.parameters['directory']), 'ledger');
        writeFileSync(file, 'paid', { flush: true });
        await filesystem.kill(definition, context);
        equal((await filesystem.start(definition, context)).status, 0);
        equal(must('cat', file), 'paid');
        await filesystem.stop(definition, context);
      },
    },
    {
      name: 'a flush writes cached data, and the stop still reports a write that it has lost',
      run: async () => {
        const disk = disks.scarce('flush');
        const definition = on(disk.device, { fstype: 'ext4' });
        equal((await filesystem.start(definition, context)).status, 0);
        equal((await filesystem.flush(definition, context)).status, 0);
        const file = join(String(definition.parameters['directory']), 'ledger');
        disk.fill();
        writeFileSync(file, 'paid and paid'.repeat(100_000));
        equal((await filesystem.flush(definition, context)).code, 'WRITES_LOST');
        disk.empty();
        equal((await filesystem.stop(definition, context)).code, 'WRITES_LOST');
      },
    },
    {
      name: 'a write that was lost is not forgotten: not started again, but mounted anew it is well',
      run: async () => {
        const disk = disks.scarce('lost');
        const definition = on(disk.device, { fstype: 'ext4' });
        equal((await filesystem.start(definition, context)).status, 0);
        const file = join(String(definition.parameters['directory']), 'ledger');
        writeFileSync(file, 'paid', { flush: true });
        equal((await filesystem.start(definition, context)).status, 0, 'nothing was lost so far');
        disk.fill();
        throws(() => writeFileSync(file, 'paid and paid'.repeat(100_000), { flush: true }));
        disk.empty();
        // The trap: the page is still there, and whoever asks now is told that it is safe.
        equal(readFileSync(file, 'utf8').length, 1_300_000);
        equal(works('dd', 'if=/dev/null', `of=${file}`, 'conv=notrunc,fsync'), true);
        equal((await filesystem.monitor(definition, context)).code, 'WRITES_LOST');
        for (const _ of ['asked', 'asked again']) {
          equal((await filesystem.start(definition, context)).code, 'WRITES_LOST');
        }
        must('umount', '--lazy', String(definition.parameters['directory']));
        equal((await filesystem.start(definition, context)).code, 'WRITES_LOST', 'detached');
        await filesystem.kill(definition, context);
        equal((await filesystem.start(definition, context)).status, 0);
        equal((await filesystem.start(definition, context)).status, 0);
        await filesystem.stop(definition, context);
      },
    },
    ...JOURNALED.map((type) => ({
      name: `a full ${type} has lost no write`,
      run: async () => {
        const definition = on(disks.disk('full', type), { fstype: type });
        equal((await filesystem.start(definition, context)).status, 0);
        const ballast = join(String(definition.parameters['directory']), 'ballast');
        works('fallocate', '--length=200M', ballast);
        equal(works('dd', 'if=/dev/zero', `of=${ballast}-rest`, 'bs=1M'), false);
        equal((await filesystem.flush(definition, context)).status, 0);
        equal((await filesystem.monitor(definition, context)).code, 'FILESYSTEM_FULL');
        await filesystem.stop(definition, context);
      },
    })),
    {
      name: 'an orderly stop ends those who keep it busy, and says whom',
      run: async () => {
        const definition = {
          ...on(disks.disk('busy', 'xfs'), { fstype: 'xfs' }),
          stopTimeoutMs: 8_000,
        };
        equal((await filesystem.start(definition, context)).status, 0);
        const directory = String(definition.parameters['directory']);
        const user = await startLongLived({
          argv: ['sleep', '600'],
          directory,
          output: { kind: 'file', path: '/dev/null' },
        });
        const outcome = await filesystem.stop(definition, context);
        equal(outcome.status, 0, outcome.detail);
        match(outcome.detail, /killed \d+ \(sleep, uid 0\)/);
        equal(isAlive(user.mark.pid), false);
        equal(mountAt(directory), null);
      },
    },
    {
      name: 'a kill takes a busy mount off the tree at once and touches no process',
      run: async () => {
        const definition = on(disks.disk('lazy', 'ext4'), { fstype: 'ext4' });
        equal((await filesystem.start(definition, context)).status, 0);
        const directory = String(definition.parameters['directory']);
        const output = { kind: 'file', path: '/dev/null' } as const;
        const user = await startLongLived({ argv: ['sleep', '600'], directory, output });
        equal((await filesystem.kill(definition, context)).status, 0);
        equal(mountAt(directory), null);
        equal(isAlive(user.mark.pid), true);
        await destroy(user);
      },
    },
    ...JOURNALED.map((type) => ({
      name: `a kill takes off ${type} also when its device is gone`,
      run: async () => {
        const disk = disks.disk('gone', type);
        const node = join(disks.directory('devices'), type);
        must('cp', '--archive', disk, node);
        const definition = on(node, { fstype: type });
        equal((await filesystem.start(definition, context)).status, 0);
        rmSync(node);
        equal((await filesystem.kill(definition, context)).status, 0);
        equal(mountAt(String(definition.parameters['directory'])), null);
      },
    })),
    {
      name: 'a file system that the kernel made read-only is a failure',
      run: async () => {
        const definition = on(disks.disk('readonly', 'ext4'), { fstype: 'ext4' });
        equal((await filesystem.start(definition, context)).status, 0);
        const directory = String(definition.parameters['directory']);
        must('mount', '-o', 'remount,ro', directory);
        equal((await filesystem.monitor(definition, context)).code, 'FILESYSTEM_READ_ONLY');
        await filesystem.stop(definition, context);
      },
    },
    {
      name: 'an ext4 that refuses writes after an error is a failure, and then asks for e2fsck',
      run: async () => {
        const device = disks.disk('erring', 'ext4');
        const definition = on(device, { fstype: 'ext4', options: ['errors=remount-ro'] });
        const monitor = () => filesystem.monitor(definition, context);
        equal((await filesystem.start(definition, context)).status, 0);
        equal((await monitor()).status, 0);
        writeFileSync(`/sys/fs/ext4/${basename(device)}/trigger_fs_error`, 'story');
        await until(async () => (await monitor()).code === 'FILESYSTEM_READ_ONLY', {
          what: 'it fails',
        });
        await filesystem.stop(definition, context);

        equal((await filesystem.start(definition, context)).status, 0);
        const { status, code, detail } = await monitor();
        deepEqual([status, code], [190, 'FILESYSTEM_HAS_ERRORS']);
        match(detail, new RegExp(`e2fsck -f ${device}`));
        equal((await filesystem.stop(definition, context)).status, 0);

        // Its exit status tells whether it has repaired something.
        works('e2fsck', '-f', '-y', device);
        equal((await filesystem.start(definition, context)).status, 0);
        equal((await monitor()).status, 0);
        await filesystem.stop(definition, context);
      },
    },
    {
      name: 'an ext4 that goes on after an error is only degraded, also while it is frozen',
      run: async () => {
        const device = disks.disk('going-on', 'ext4');
        const definition = on(device, { fstype: 'ext4', options: ['errors=continue'] });
        const directory = String(definition.parameters['directory']);
        const code = async () => (await filesystem.monitor(definition, context)).code;
        equal((await filesystem.start(definition, context)).status, 0);
        const kernel = `/sys/fs/ext4/${basename(device)}`;
        writeFileSync(`${kernel}/trigger_fs_error`, 'story');
        await until(() => Number(readFileSync(`${kernel}/errors_count`, 'utf8')) > 0, {
          what: 'it counts',
        });
        must('fsfreeze', '--freeze', directory);
        try {
          deepEqual([await code(), await code()], Array(2).fill('FILESYSTEM_HAS_ERRORS'));
        } finally {
          must('fsfreeze', '--unfreeze', directory);
        }
        equal(await code(), 'FILESYSTEM_HAS_ERRORS');
        equal((await filesystem.stop(definition, context)).status, 0);
      },
    },
    {
      name: 'a shut-down XFS is a failure and comes down, and nobody is told that all was written',
      run: async () => {
        const definition = on(disks.disk('shut', 'xfs'), { fstype: 'xfs' });
        equal((await filesystem.start(definition, context)).status, 0);
        const directory = String(definition.parameters['directory']);
        must('xfs_io', '-x', '-c', 'shutdown', directory);
        await until(
          async () => {
            return (await filesystem.monitor(definition, context)).status !== 0;
          },
          { what: 'the monitor notices' },
        );
        notEqual((await filesystem.monitor(definition, context)).status, 0);
        equal((await filesystem.stop(definition, context)).code, 'WRITES_LOST');
        equal(mountAt(directory), null);
      },
    },
  ];
  return scenarios.map(({ name, run }) => ({
    name,
    run: async () => {
      await fresh();
      await run();
    },
  }));
}
