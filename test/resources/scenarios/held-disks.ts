/**
 * A graceful stop is over when the device is free: what was written is on the disk, whoever else holds the file system.
 * Each scenario looks at the medium below the device, as the next owner does, and not at this kernel's memory.
 */
import { equal, match, rejects } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { whoHoldsStill } from '../../../src/fencing/idle-proof.ts';
import { findBlockDevice, isFree } from '../../../src/linux/disk/block-device.ts';
import { mountAt, mounts } from '../../../src/linux/mounts.ts';
import { isAlive } from '../../linux/support/alive.ts';
import { until } from '../../tools/until.ts';
import { contextOf, filesystemOn } from '../support/definitions.ts';
import type { DiskStage } from '../support/disk-stage.ts';
import { must, works } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';
import { filesystem } from './labs.ts';

const context = contextOf();
const ORDERS = Array.from({ length: 200 }, (_, index) => `order-${index}\n`).join('');
const STOP_MS = 4_000;
const PRIVATE = ['unshare', '--mount', '--propagation', 'private'];

type Stage = {
  readonly definition: ResourceDefinition;
  readonly device: string;
  readonly directory: string;
  /** A process that holds something, ended with the scenario. It has begun when `begun` is there. */
  readonly hold: (...argv: readonly string[]) => Promise<number>;
  /** A directory beside the mount. */
  readonly beside: (name: string) => string;
};

export function heldDiskScenarios(disks: DiskStage): readonly Scenario[] {
  const scenario = (name: string, run: (stage: Stage) => Promise<void>): Scenario => ({
    name,
    run: async () => {
      const device = disks.disk('held', 'ext4');
      const directory = disks.directory('held-at');
      const parameters = { device, directory, fstype: 'ext4' };
      const definition = filesystemOn(parameters, { stopTimeoutMs: STOP_MS });
      const pids: number[] = [];
      const hold = async (...argv: readonly string[]) => {
        const [file = '', ...args] = argv;
        const child = spawn(file, args, { stdio: ['ignore', 'pipe', 'inherit'] });
        pids.push(child.pid ?? 0);
        await new Promise((resolve) => child.stdout.once('data', resolve));
        return child.pid ?? 0;
      };
      try {
        equal((await filesystem.start(definition, context)).status, 0);
        writeFileSync(join(directory, 'orders'), ORDERS);
        await run({ definition, device, directory, hold, beside: (at) => disks.directory(at) });
      } finally {
        await filesystem.kill(definition, context);
        for (const pid of pids) if (isAlive(pid)) process.kill(pid, 'SIGKILL');
        const stage = disks.directory('');
        const left = mounts().filter((mount) => mount.directory.startsWith(stage));
        for (const mount of left.reverse()) works('umount', '--lazy', mount.directory);
        await until(() => isFree(device), { what: 'nobody holds the disk' });
        disks.destroy();
      }
    },
  });
  /** What the next owner finds: a copy, since this kernel may still write to the disk. */
  const onTheDisk = () => {
    const at = disks.directory('next-owner');
    must('cp', '--sparse=always', disks.image('held'), disks.image('copy'));
    must('mount', disks.attach(disks.image('copy')), at);
    try {
      return existsSync(join(at, 'orders')) ? readFileSync(join(at, 'orders'), 'utf8') : '';
    } finally {
      must('umount', at);
    }
  };
  const stopped = async ({ definition, device }: Stage) => {
    const outcome = await filesystem.stop(definition, context);
    equal(outcome.status, 0, outcome.detail);
    equal(await isFree(device), true);
    equal(onTheDisk(), ORDERS);
    equal(outcome.byForce === true, outcome.detail.includes('SIGKILL'));
    equal(outcome.hasKilled === true, outcome.detail !== '');
    return outcome.detail;
  };
  return [
    scenario('a stop takes off bind mounts, also of a part of the file system', async (stage) => {
      const { directory, beside } = stage;
      mkdirSync(join(directory, 'part'));
      must('mount', '--bind', directory, beside('whole'));
      must('mount', '--bind', join(directory, 'part'), beside('part of it'));
      await stopped(stage);
      equal(mountAt(beside('whole')), null);
      equal(mountAt(beside('part of it')), null);
    }),
    scenario('a stop takes a copy out of a container that does not use it', async (stage) => {
      const pid = await stage.hold(...PRIVATE, 'sh', '-c', 'echo begun; exec sleep 600');
      equal(await stopped(stage), '');
      equal(isAlive(pid), true, 'it has done no harm');
    }),
    scenario('a stop ends a container that ignores SIGTERM, and names it', async (stage) => {
      const script = `trap '' TERM; exec 3>>${stage.directory}/log; echo begun; while sleep 1; do :; done`;
      const pid = await stage.hold(...PRIVATE, 'sh', '-c', script);
      match(await stopped(stage), new RegExp(`killed ${pid} \\(sh, uid 0\\) with SIGKILL`));
    }),
    scenario('a stop empties a namespace that only a descriptor keeps', async (stage) => {
      const pid = await stage.hold(...PRIVATE, 'sh', '-c', 'echo begun; exec sleep 600');
      const kept = openSync(`/proc/${pid}/ns/mnt`, 'r');
      try {
        process.kill(pid, 'SIGKILL');
        await until(() => !isAlive(pid), { what: 'no process lives there' });
        await stopped(stage);
      } finally {
        closeSync(kept);
      }
    }),
    scenario(
      'a stop takes down what stands on its files: a loop device and an overlay',
      async (stage) => {
        const { directory, beside } = stage;
        const image = join(directory, 'image');
        writeFileSync(image, '');
        must('truncate', '--size', '8M', image);
        must('mkfs.ext4', '-q', image);
        must('mount', '-o', 'loop', image, beside('on-loop'));
        for (const name of ['lower', 'upper', 'work']) mkdirSync(join(directory, name));
        const layers = ['lower', 'upper', 'work'].map((name) => `${name}dir=${directory}/${name}`);
        must('mount', '-t', 'overlay', '-o', layers.join(), 'overlay', beside('overlay'));
        await stopped(stage);
        equal(mountAt(beside('on-loop')), null);
        equal(mountAt(beside('overlay')), null);
      },
    ),
    scenario(
      'a stop leaves alone what was mounted in its place since, and its users',
      async (stage) => {
        const { directory, hold } = stage;
        must('umount', '--lazy', directory);
        const other = disks.disk('other', 'ext4');
        must('mount', other, directory);
        const user = await hold('sh', '-c', `exec 3>>${directory}/log; echo begun; exec sleep 600`);
        equal(await stopped(stage), '');
        equal((await filesystem.kill(stage.definition, context)).status, 0);
        equal(mountAt(directory)?.source, other);
        equal(isAlive(user), true);
      },
    ),
    scenario('a repeated stop proves the disk free, although the mount is gone', async (stage) => {
      const { directory, hold } = stage;
      const script = `exec 3>>${directory}/log; echo begun; exec sleep 600`;
      const pid = await hold(...PRIVATE, 'sh', '-c', script);
      const user = await hold('sh', '-c', script);
      must('umount', '--lazy', directory);
      const detail = await stopped(stage);
      match(detail, new RegExp(`killed ${pid} `));
      match(detail, new RegExp(`killed ${user} `));
      equal(await stopped(stage), '', 'there is nothing left to do');
    }),
    scenario('a disk that something else has mounted is not let go of', async (stage) => {
      const disk = await findBlockDevice(stage.device);
      must('mount', '--bind', stage.directory, stage.beside('whole'));
      // The agent has a file open there from the start on.
      must('umount', '--lazy', stage.directory);
      const holder = await whoHoldsStill([disk]);
      equal(holder?.code, 'DISK_MOUNTED');
      equal(holder?.users.includes(stage.beside('whole')), true);
      must('umount', stage.beside('whole'));
      await stopped(stage);
      equal(await whoHoldsStill([disk]), null);
      const lost = { path: '/dev/no-such-disk', name: 'no-such-disk', rdev: 0 };
      equal(await whoHoldsStill([lost, disk]), null, 'one of two paths is lost');
      await rejects(whoHoldsStill([lost]), { code: 'DISK_PATHS_LOST' });
    }),
    scenario('a holder that cannot be ended makes the stop fail, and is named', async (stage) => {
      // This process plays the daemon, which does not end itself.
      const used = openSync(join(stage.directory, 'orders'), 'r');
      try {
        const { code, detail } = await filesystem.stop(stage.definition, context);
        equal(code, 'UNMOUNT_FAILED');
        match(detail, new RegExp(`${stage.device} is held by .*${process.pid} \\(.*by force`));
        equal(onTheDisk(), ORDERS, 'what was written before the stop is there all the same');
        equal((await filesystem.stop(stage.definition, context)).code, 'UNMOUNT_FAILED', 'again');
      } finally {
        closeSync(used);
      }
    }),
  ];
}
