/**
 * Some programs acknowledge changes that they have not synced. Their manifest names the mount option that makes up for
 * that, and `holdfast apply` adds it to the group's file system. This file makes sure that the option takes effect.
 */
import type { Mount } from '../../linux/mounts.ts';
import { type Setup, unsuitable } from './setup.ts';

/** A volume is left to its own definition, because the option must be the same on all nodes. */
const REMOUNTABLE = ['ext3', 'ext4', 'xfs'];

/** The mount of a service's directory, and the option that the service needs, if any. */
export type Reliance = { readonly mount: Mount | null; readonly option: string | undefined };

/** An older Holdfast may have written the group's definition, with a weaker option. This works while a server runs. */
export async function addMountOption({ mount, option }: Reliance, setup: Setup): Promise<void> {
  if (option === undefined || mount === null || mount.superOptions.includes(option)) return;
  if (!REMOUNTABLE.includes(mount.type)) return;
  const remount = ['--options-source=mtab', '-o', `remount,${option}`, mount.directory];
  await setup.asRoot.run('mount', ...remount);
}

/**
 * Btrfs accepts the option `sync`, but a rename stays in memory until its next commit.
 *
 * @throws HoldfastError SERVICE_DATA_UNSUITABLE
 */
export function requireDurableRenames({ mount, option }: Reliance): void {
  if (option === undefined || mount?.type !== 'btrfs') return;
  throw unsuitable(
    `Btrfs ignores the mount option \`${option}\` in a rename, so a power loss can undo acknowledged writes; ` +
      'put the directory on ext4 or XFS',
  );
}
