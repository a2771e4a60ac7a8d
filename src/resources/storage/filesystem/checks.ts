/**
 * Read-only checks of the device and the directory before a mount.
 *
 * Btrfs has a log tree instead of a journal. It needs the same two things: replay and barriers. A Btrfs on several
 * devices is refused, because they would be fenced one by one.
 *
 * Reference: ext4(5), xfs(5), btrfs(5); Linux Documentation/filesystems/btrfs.rst.
 */

import { HoldfastError } from '../../../lib/error.ts';
import { kernelName } from '../../../linux/disk/block-device.ts';
import type { MountedFilesystem } from '../../../linux/disk/filesystem-holders.ts';
import {
  deviceNumber,
  readSuperblock,
  type Superblock,
  withDashes,
} from '../../../linux/disk/superblock.ts';
import { trustedPath } from '../../../linux/host/trusted-path.ts';
import { quietly, textOf } from '../../../linux/kernel-files.ts';
import { type Mount, mountAt, mounts, visibleMount } from '../../../linux/mounts.ts';
import { OK, type Outcome } from '../../agent.ts';
import { failed } from '../../outcome.ts';
import { JOURNALED, mountOptionFault } from '../mount-options.ts';

/** As the superblock tells them; ext3 and ext4 are one format. */
const ON_DISK: Readonly<Record<string, string>> = { ext3: 'ext', ext4: 'ext' };

/** Fails if something is mounted on the directory. */
export async function checkVacant(directory: string): Promise<Outcome> {
  const there = mountAt(await trustedPath(directory));
  if (there === null) return OK;
  return failed('FILESYSTEM_BUSY', `${there.source} is mounted on ${directory}`);
}

/** A hidden mount is only "degraded": programs keep their open files, and a stop could not unmount it by its path. */
export function checkVisible(mount: Mount): Outcome {
  const visible = visibleMount(mount.directory, mounts());
  if (visible === null || visible.id === mount.id) return OK;
  const detail = `${describe(visible)} hides ${describe(mount)}`;
  return { status: 190, code: 'FILESYSTEM_HIDDEN', detail };
}

/** @throws HoldfastError FILESYSTEM_BUSY when device or directory is used for something else. */
export function isMountedAlready(number: string, directory: string, type?: string): boolean {
  const there = mountAt(directory);
  if (there !== null && numberOf(there) === number && there.type === (type ?? there.type))
    return true;
  if (there !== null) {
    throw new HoldfastError('FILESYSTEM_BUSY', { directory, holds: there.source });
  }
  for (const mount of mounts()) {
    if (mount.device !== number && mount.type !== 'btrfs') continue;
    if (numberOf(mount) !== number) continue;
    throw new HoldfastError('FILESYSTEM_BUSY', { mountedOn: mount.directory, device: number });
  }
  return false;
}

/** The mount of this file system on the directory; null: there is none, or another one is in its place. */
export function mountOn(
  directory: string,
  { number, source }: Omit<MountedFilesystem, 'directory'>,
): Mount | null {
  const isIt = (mount: Mount): boolean =>
    // The number of Btrfs is unknown when its device is gone.
    numberOf(mount) === number || (mount.type === 'btrfs' && mount.source === source);
  return mounts().findLast((mount) => mount.directory === directory && isIt(mount)) ?? null;
}

/** `major:minor` of its device. Btrfs shows a number of its own in the table. */
export function numberOf(mount: Mount): string {
  if (mount.type !== 'btrfs') return mount.device;
  try {
    return deviceNumber(mount.source);
  } catch {
    return mount.device; // a source that is gone
  }
}

/** @throws HoldfastError FILESYSTEM_*_MISMATCH, NO_JOURNAL, BARRIER_REFUSED, SEVERAL_DEVICES */
export async function checkSuperblock(
  device: string,
  {
    fstype: wanted,
    uuid,
  }: { readonly fstype?: string | undefined; readonly uuid?: string | undefined },
): Promise<Superblock & { readonly fstype: string }> {
  const found = await readSuperblock(device);
  const types = wanted === undefined ? JOURNALED : [wanted];
  const fstype = types.find((type) => found.type === (ON_DISK[type] ?? type));
  if (fstype === undefined) {
    const context = { device, wanted: types.join(' or '), found: found.type };
    throw new HoldfastError('FILESYSTEM_TYPE_MISMATCH', context);
  }
  if (uuid !== undefined && uuid.toLowerCase() !== withDashes(found.uuid)) {
    const context = { device, wanted: uuid, found: withDashes(found.uuid) };
    throw new HoldfastError('FILESYSTEM_UUID_MISMATCH', context);
  }
  if (!found.journal) throw new HoldfastError('NO_JOURNAL', { device });
  if (found.devices > 1) throw new HoldfastError('SEVERAL_DEVICES', { device, ...found });
  for (const option of found.defaultOptions) {
    const problem = mountOptionFault(option)?.problem;
    if (problem) throw new HoldfastError(problem, { option });
  }
  return { ...found, fstype };
}

export function describe({ source, directory, type }: Mount): string {
  return `${type} of ${source} on ${directory}`;
}

/** The device has no request under way. An unmount that still writes also keeps a file system alive. */
export function isIdle(device: string): boolean {
  const counts = quietly(() => textOf(`/sys/class/block/${kernelName(device)}/inflight`), '');
  return !/[1-9]/.test(counts);
}
