/** The locks of mount points, on the odd local disks. `lab/stage/mount-points.long.test.ts` has the usual ones. */
import { deepEqual, equal } from 'node:assert/strict';
import { lchownSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { MountPointLocks } from '../../../src/resources/storage/mount-point-locks.ts';
import { resource } from '../support/definitions.ts';
import type { DiskStage } from '../support/disk-stage.ts';
import { must, works } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';

const NOBODY = 65_534;

const accepts = (directory: string) =>
  works('touch', `${directory}/job`) && works('rm', `${directory}/job`);

export function mountPointLockScenarios(disks: DiskStage): readonly Scenario[] {
  /** The locks lie on a file system of their own, so a failed scenario leaves none behind. */
  const scenario = (
    name: string,
    type: 'ext4' | 'xfs' | 'ramfs',
    play: (root: string, follow: ReturnType<typeof follower>) => Promise<void>,
  ): Scenario => ({
    name,
    async run() {
      const root = disks.directory('local');
      must('mount', '-t', type, type === 'ramfs' ? 'none' : disks.disk('local', type), root);
      await play(root, follower(`${root}/list`)).finally(() => {
        must('umount', '--recursive', root);
        disks.destroy();
      });
    },
  });
  return [
    ...(['ext4', 'xfs'] as const).map((type) =>
      scenario(
        `a covered mount point on ${type} is locked, and not its cover`,
        type,
        async (root, follow) => {
          const directory = `${root}/data`;
          mkdirSync(directory);
          must('mount', '-t', 'tmpfs', 'cover', directory);
          equal(await follow([directory]), null);
          equal(accepts(directory), true);
          must('umount', directory);
          equal(accepts(directory), false);
          await follow([], { isCurrent: false });
          equal(accepts(directory), false, 'the node may not know the group yet');
          await follow([]);
          equal(accepts(directory), true);
        },
      ),
    ),
    scenario(
      "a mount point behind root's link is locked, and a user's link leads nowhere",
      'ext4',
      async (root, follow) => {
        for (const name of ['real', 'victim']) mkdirSync(`${root}/${name}`);
        symlinkSync('real', `${root}/of-root`);
        symlinkSync('victim', `${root}/of-user`);
        lchownSync(`${root}/of-user`, NOBODY, NOBODY);
        equal(await follow([`${root}/of-root`, `${root}/of-user`]), 'MOUNT_POINT_UNLOCKED');
        deepEqual([accepts(`${root}/real`), accepts(`${root}/victim`)], [false, true]);
      },
    ),
    scenario(
      'files in a mount point stay writable, and are the own of a node that may not run the group',
      'ext4',
      async (root, follow) => {
        const directory = `${root}/var`;
        mkdirSync(`${directory}/lib`, { recursive: true });
        writeFileSync(`${directory}/lib/state`, '');
        equal(await follow([directory]), 'MOUNT_POINT_HAS_FILES');
        deepEqual([accepts(directory), accepts(`${directory}/lib`)], [false, true]);
        equal(await follow([directory, `${root}/new`], { mayRunHere: false }), null);
        deepEqual([accepts(directory), accepts(`${root}/new`)], [true, false]);
      },
    ),
    scenario(
      'a local disk without the immutable flag is reported',
      'ramfs',
      async (root, follow) => {
        equal(await follow([`${root}/data`]), 'MOUNT_POINT_UNLOCKED');
      },
    ),
  ];
}

/** Each call is a new daemon that knows one group with these mount points. It returns the code of the warning. */
function follower(file: string) {
  return async (directories: readonly string[], { mayRunHere = true, isCurrent = true } = {}) => {
    const locks = await MountPointLocks.open({ clock, file, log: () => {} });
    const resources = directories.map((directory) => resource('filesystem', { directory }));
    await locks.follow([{ resources, mayRunHere }], isCurrent);
    return locks.judge(resources).code;
  };
}
