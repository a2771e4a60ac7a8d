/**
 * Keeps nginx from acknowledging an upload that an I/O error has undone.
 *
 * nginx receives an upload in a temporary file, renames that file, and answers. With the mount option `sync`, XFS
 * reports an I/O error in the rename. But ext4 reports success, and only refuses the changes that follow.
 *
 * So on ext4, the directory of the temporary files becomes a mount of its own. Linux renames no file from one mount to
 * another. nginx then copies the upload, renames the copy, and deletes the temporary file before it answers. If the
 * rename was undone, that deletion fails, and the client gets an error.
 *
 * Reference: ext4_rename in Linux fs/ext4/namei.c; ngx_ext_rename_file in nginx src/core/ngx_file.c.
 */
import { unmountDirectly } from '../../../linux/disk/mount-call.ts';
import { trustedPath } from '../../../linux/host/trusted-path.ts';
import { type Mount, mountAt, mounts, visibleMount } from '../../../linux/mounts.ts';
import type { Site } from '../port.ts';
import { type Setup, unsuitable } from '../setup.ts';
import type { Uploads } from './places.ts';

/** The directory of the temporary files. */
export const incomingOf = ({ directory }: Site): string => `${directory}/incoming`;

const hidesErrors = (mount: Mount | null): mount is Mount =>
  mount?.type === 'ext4' || mount?.type === 'ext3';

/** Also works while nginx runs. The mount lies below the group's file system, so a forced unmount takes it along. */
export async function mountIncoming(site: Site, setup: Setup): Promise<void> {
  const path = await setup.wait(trustedPath(incomingOf(site)));
  const mount = visibleMount(path, mounts());
  if (hidesErrors(mount) && mount.directory !== path)
    await setup.run('mount', '--bind', path, path);
}

/** A mount that is busy stays, and the stop of the file system removes it. */
export async function unmountIncoming(site: Site): Promise<void> {
  const path = await trustedPath(incomingOf(site));
  const mount = mountAt(path);
  const below = mounts().find(({ id }) => id === mount?.parentId);
  // Any other mount in this place is the operator's.
  if (hidesErrors(mount) && mount.device === below?.device) await unmountDirectly(path);
}

/**
 * Finds uploads that the operator has moved out of this protection: to another disk, or through other temporary files.
 *
 * @throws HoldfastError SERVICE_DATA_UNSUITABLE
 */
export async function reportUnprotected(all: readonly Uploads[], setup: Setup): Promise<void> {
  const table = mounts();
  for (const uploads of all) {
    const paths = await setup.list('realpath', '-mz', '--', uploads.root, uploads.temporary);
    const [root = null, temporary = null] = paths.map((path) => visibleMount(path, table));
    const isProtected = temporary !== root && temporary?.device === root?.device;
    if (isProtected || !hidesErrors(root)) continue;
    throw unsuitable(
      `an I/O error can undo an upload into ${uploads.root}; put it on XFS, or pass it through ` +
        'a bind mount of the same disk (docs/reference/resource-types.md)',
    );
  }
}
