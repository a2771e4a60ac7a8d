/**
 * What a file system does for a failover, measured on the device below it: whether fsync reaches the disk
 * as a flush (barriers), and whether a disk image of the moment after fsync, as a power loss leaves it,
 * holds the file after the journal was replayed. The image is taken from the file below a loop device: all
 * that was written to the device is in it, so it shows the replay, not the loss of a disk's own cache.
 */
import { equal, match, ok } from 'node:assert/strict';
import { appendFileSync, closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { assertDefined } from '../../../src/lib/assert.ts';
import { FilesystemHolders } from '../../../src/linux/disk/filesystem-holders.ts';
import { mountAt } from '../../../src/linux/mounts.ts';
import { startLongLived } from '../../../src/linux/process/long-lived.ts';
import { destroy } from '../../lease/guardian/support/guardian-process.ts';
import { isAlive } from '../../linux/support/alive.ts';
import { until } from '../../tools/until.ts';
import { contextOf, filesystemOn } from '../support/definitions.ts';
import type { DiskStage } from '../support/disk-stage.ts';
import { must, works } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';
import { filesystem, JOURNALED } from './labs.ts';

const context = contextOf();

/** "Number of flush I/Os processed" (Documentation/block/stat.rst). */
function flushes(device: string): number {
  const fields = readFileSync(`/sys/block/${basename(device)}/stat`, 'utf8')
    .trim()
    .split(/\s+/);
  return Number(fields[15] ?? Number.NaN);
}

function writeSynced(path: string, text: string): void {
  writeFileSync(path, text, { flush: true });
}

export function durabilityScenarios(disks: DiskStage): readonly Scenario[] {
  const on = (device: string, type: string) =>
    filesystemOn({ device, directory: disks.directory(`durable-${type}`), fstype: type });
  return JOURNALED.flatMap((type): readonly Scenario[] => [
    {
      name: `${type}: each fsync goes to the disk as a flush, and without barriers none does (the control)`,
      run: async () => {
        const device = disks.disk(`flush-${type}`, type);
        const definition = on(device, type);
        equal((await filesystem.start(definition, context)).status, 0);
        const directory = String(definition.parameters['directory']);
        const before = flushes(device);
        for (let i = 0; i < 5; i += 1) writeSynced(join(directory, `paid-${i}`), 'paid');
        const flushed = flushes(device) - before;
        ok(flushed >= 5, `${flushed} flushes for five fsyncs`);
        equal((await filesystem.stop(definition, context)).status, 0);
        // XFS has had no option against barriers for years (xfs(5)).
        if (type === 'xfs') return;
        must(
          'mount',
          '-t',
          type,
          '-o',
          type === 'btrfs' ? 'nobarrier' : 'barrier=0',
          device,
          directory,
        );
        const bare = flushes(device);
        for (let i = 0; i < 5; i += 1) writeSynced(join(directory, `lost-${i}`), 'lost');
        equal(flushes(device) - bare, 0);
        must('umount', directory);
        disks.destroy();
      },
    },
    {
      name: `${type}: the image of the moment after fsync is replayed and holds what was promised`,
      run: async () => {
        const device = disks.disk(`image-${type}`, type);
        const definition = on(device, type);
        equal((await filesystem.start(definition, context)).status, 0);
        const directory = String(definition.parameters['directory']);
        writeSynced(join(directory, 'ledger'), 'paid\n');
        appendFileSync(join(directory, 'ledger'), 'and again\n', { flush: true });
        writeFileSync(join(directory, 'unsynced'), 'nobody was told');
        const image = disks.image(`image-${type}`);
        const copy = disks.image(`copy-${type}`);
        // A guest keeps its files in memory, so the holes must stay.
        must('cp', '--sparse=always', image, copy);
        equal((await filesystem.stop(definition, context)).status, 0);
        if (type.startsWith('ext')) match(must('dumpe2fs', '-h', copy), /needs_recovery/);
        must('losetup', '--detach', device);
        const lost = disks.attach(copy);
        equal((await filesystem.start(on(lost, type), context)).status, 0);
        equal(readFileSync(join(directory, 'ledger'), 'utf8'), 'paid\nand again\n');
        equal((await filesystem.monitor(on(lost, type), context)).status, 0);
        equal((await filesystem.stop(on(lost, type), context)).status, 0);
        disks.destroy();
      },
    },
  ]);
}

/** What goes wrong with a disk, injected. */
export function injuryScenarios(disks: DiskStage): readonly Scenario[] {
  const on = (
    device: string,
    more: Record<string, string | boolean> = {},
    stopTimeoutMs = 20_000,
  ) =>
    filesystemOn(
      { device, directory: disks.directory('injured'), fstype: 'ext4', ...more },
      { stopTimeoutMs },
    );
  return [
    {
      name: 'a full disk is degraded and goes on being served; with room again it is well',
      run: async () => {
        const definition = on(disks.disk('full', 'ext4'), { 'write-probe': true });
        equal((await filesystem.start(definition, context)).status, 0);
        const directory = String(definition.parameters['directory']);
        equal((await filesystem.monitor(definition, context)).status, 0);
        for (const [name, size] of [
          ['fill', '1M'],
          ['rest', '4k'],
        ]) {
          works('dd', 'if=/dev/zero', `of=${join(directory, name ?? '')}`, `bs=${size}`);
        }
        const { status, code } = await filesystem.monitor(definition, context);
        equal(status, 190);
        equal(code, 'FILESYSTEM_FULL');
        equal((await filesystem.monitor(on('x'), context)).code, code, 'without the probe');
        must('rm', join(directory, 'fill'), join(directory, 'rest'));
        equal((await filesystem.monitor(definition, context)).status, 0);
        equal(works('test', '-e', join(directory, '.holdfast-probe')), false, 'nothing stays');
        equal((await filesystem.stop(definition, context)).status, 0);
        disks.destroy();
      },
    },
    {
      name: 'an unmount that never returns ends by force within its timeout, and says so',
      run: async () => {
        const definition = on(disks.disk('stuck', 'ext4'), {}, 3_000);
        equal((await filesystem.start(definition, context)).status, 0);
        const directory = String(definition.parameters['directory']);
        const bin = disks.directory('bin');
        const { execPath } = process;
        // The unmounter hangs in an unmount, as it does while a dead disk is written to.
        const text = '#!/bin/sh\ngrep -q how && sleep 600\n';
        writeFileSync(join(bin, 'node'), text, { mode: 0o755 });
        process.execPath = join(bin, 'node');
        const container = await startLongLived({
          argv: ['unshare', '--mount', 'sleep', '600'],
          directory: '/',
          output: { kind: 'file', path: '/dev/null' },
        });
        // So that the own mount stays too.
        const used = openSync(directory, 'r');
        try {
          const outcome = await filesystem.stop(definition, context);
          equal(outcome.code, 'UNMOUNT_FAILED');
          match(outcome.detail, /COMMAND_TIMED_OUT.*unmounted by force/);
          equal(mountAt(directory), null);
        } finally {
          process.execPath = execPath;
          closeSync(used);
          await destroy(container);
        }
        disks.destroy();
      },
    },
    {
      name: 'a mount that nobody uses comes off without a program',
      run: async () => {
        const definition = on(disks.disk('idle', 'ext4'), {}, 3_000);
        equal((await filesystem.start(definition, context)).status, 0);
        const bin = disks.directory('refusing');
        writeFileSync(join(bin, 'umount'), '#!/bin/sh\nexit 32\n', { mode: 0o755 });
        const path = process.env['PATH'];
        process.env['PATH'] = `${bin}:${path}`;
        try {
          equal((await filesystem.stop(definition, context)).status, 0);
        } finally {
          process.env['PATH'] = path;
        }
        equal(mountAt(String(definition.parameters['directory'])), null);
        disks.destroy();
      },
    },
    {
      name: 'the first scan finds the user of a detached bind mount, also beside another scan',
      run: async () => {
        const definition = on(disks.disk('detached', 'ext4'));
        equal((await filesystem.start(definition, context)).status, 0);
        const directory = String(definition.parameters['directory']);
        const copy = disks.directory('copy');
        must('mount', '--bind', directory, copy);
        const output = { kind: 'file', path: join(copy, 'log') } as const;
        const user = await startLongLived({ argv: ['sleep', '600'], directory: '/', output });
        try {
          must('umount', '--lazy', copy);
          const { source, device: number } = assertDefined(mountAt(directory), 'the mount');
          const look = () => new FilesystemHolders({ source, number, directory }).look();
          for (const { users } of await Promise.all([look(), look()])) {
            ok(users.some(({ pid }) => pid === user.mark.pid));
          }
        } finally {
          await destroy(user);
        }
        equal((await filesystem.stop(definition, context)).status, 0);
        disks.destroy();
      },
    },
    {
      name: 'who uses another mount below the directory is not killed (pain 12: a stop kills strangers)',
      run: async () => {
        const definition = on(disks.disk('nested', 'ext4'), {}, 1_500);
        equal((await filesystem.start(definition, context)).status, 0);
        const directory = String(definition.parameters['directory']);
        const inner = join(directory, 'inner');
        must('mkdir', inner);
        must('mount', '-t', 'tmpfs', 'none', inner);
        const output = { kind: 'file', path: '/dev/null' } as const;
        const start = async (at: string) =>
          await startLongLived({ argv: ['sleep', '600'], directory: at, output });
        const [stranger, user] = [await start(inner), await start(directory)];
        const mount = assertDefined(mountAt(directory), 'the mount');
        const { users } = await new FilesystemHolders({
          source: mount.source,
          number: mount.device,
          directory,
        }).look();
        const named = users.map(({ pid }) => pid);
        equal(named.includes(user.mark.pid), true);
        equal(named.includes(stranger.mark.pid), false);
        const outcome = await filesystem.stop(definition, context);
        equal(outcome.code, 'UNMOUNT_FAILED', 'the other mount keeps it busy, and is not ours');
        await until(() => !isAlive(user.mark.pid), { what: 'the user is gone' });
        equal(isAlive(stranger.mark.pid), true);
        await destroy(stranger);
        disks.destroy();
      },
    },
  ];
}

/** What a failover must not mount, in words that say what to do. */
export function refusalScenarios(disks: DiskStage): readonly Scenario[] {
  const on = (device: string, type: string, options: readonly string[] = []) =>
    filesystemOn({ device, directory: disks.directory('refused'), fstype: type, options });
  return [
    {
      name: 'ReiserFS is refused with the reason, by its name and by what lies on the disk',
      run: async () => {
        const named = await filesystem.start(on('/dev/null', 'reiserfs'), context);
        equal(named.code, 'FILESYSTEM_GONE');
        match(named.detail, /Linux 6\.13 removed ReiserFS/);
        const device = disks.disk('reiser', '');
        const magic = Buffer.alloc(4_096);
        magic.write('ReIsEr2Fs', 52, 'latin1');
        writeFileSync(disks.image('magic'), magic);
        must(
          'dd',
          `if=${disks.image('magic')}`,
          `of=${device}`,
          'seek=16',
          'bs=4096',
          'conv=fsync',
        );
        const found = await filesystem.start(on(device, 'ext4'), context);
        equal(found.code, 'FILESYSTEM_TYPE_MISMATCH');
        match(found.detail, /reiserfs/);
        disks.destroy();
      },
    },
    {
      name: 'Btrfs without barriers, without replay, or over several devices is refused',
      run: async () => {
        const device = disks.disk('btrfs', 'btrfs');
        const code = async (option: string) =>
          (await filesystem.start(on(device, 'btrfs', [option]), context)).code;
        equal(await code('nobarrier'), 'BARRIER_REFUSED');
        for (const option of ['nologreplay', 'rescue=all', 'usebackuproot', 'degraded']) {
          equal(await code(option), 'NO_JOURNAL', option);
        }
        const other = disks.disk('other', '');
        must('mkfs.btrfs', '-q', '-f', '-d', 'single', '-m', 'single', device, other);
        equal((await filesystem.start(on(device, 'btrfs'), context)).code, 'SEVERAL_DEVICES');
        disks.destroy();
      },
    },
  ];
}
