/**
 * Some programs acknowledge changes that they have not synced. Their manifest names the mount option that makes up for
 * that, and `holdfast apply` adds it to the file system of the service's directory. A mount can still lack the option:
 * an older Holdfast has written the definition, or the program's settings put data on a second disk.
 *
 * A running server is never stopped for this. Holdfast adds the option where the kernel allows it, and otherwise warns.
 */
import type { Mount } from '../../linux/mounts.ts';
import type { MountOption } from '../manifest.ts';
import { type Setup, unsuitable } from './setup.ts';

/** A volume is left to its own definition, because its options must be the same on all nodes. */
const LOCAL_TYPES = ['ext3', 'ext4', 'xfs'];

/** The mounts that a service writes to, and the option that it needs on them. */
export type MountNeeds = {
  readonly mounts: readonly Mount[];
  readonly option: MountOption | undefined;
};

/** Works while the server runs. A remount cannot add `dirsync`, and on XFS it syncs only the content of files. */
export async function addSyncOption({ mounts, option }: MountNeeds, setup: Setup): Promise<void> {
  if (option !== 'sync') return;
  for (const { type, superOptions, directory } of mounts) {
    if (!LOCAL_TYPES.includes(type) || superOptions.includes('sync')) continue;
    await setup.asRoot.run('mount', '--options-source=mtab', '-o', 'remount,sync', directory);
  }
}

/**
 * Call it after `addSyncOption`.
 *
 * @throws HoldfastError SERVICE_DATA_UNSUITABLE
 */
export function requireMountOption(needs: MountNeeds): void {
  refuseBtrfs(needs);
  const { mounts, option } = needs;
  if (option === undefined) return;
  const lacking = mounts.find(
    (mount) => LOCAL_TYPES.includes(mount.type) && !isInEffect(option, mount),
  );
  if (lacking === undefined) return;
  throw unsuitable(
    `${lacking.directory} needs the mount option ${option}, or a power loss can undo acknowledged changes; ` +
      "add it to that filesystem's options, and apply the group's file",
  );
}

/** XFS shows `wsync` if it got `sync` when it was mounted. `sync` includes `dirsync`. */
function isInEffect(option: MountOption, { type, superOptions }: Mount): boolean {
  if (option === 'sync') return type !== 'xfs' || superOptions.includes('wsync');
  return (
    superOptions.includes('dirsync') || superOptions.includes(type === 'xfs' ? 'wsync' : 'sync')
  );
}

/**
 * Btrfs accepts both options, but a rename stays in memory until its next commit.
 *
 * @throws HoldfastError SERVICE_DATA_UNSUITABLE
 */
export function refuseBtrfs({ mounts, option }: MountNeeds): void {
  const btrfs = mounts.find(({ type }) => type === 'btrfs');
  if (option === undefined || btrfs === undefined) return;
  throw unsuitable(
    `Btrfs ignores the mount option ${option} in a rename, so a power loss can undo acknowledged changes; ` +
      `put ${btrfs.directory} on ext4 or XFS`,
  );
}
