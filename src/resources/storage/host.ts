/** Port: the programs and the kernel of this machine, as the layers use them. The port decides nothing. */
import { existsSync } from 'node:fs';
import { kernelName, partitions } from '../../linux/disk/block-device.ts';
import { refreshCapacity } from '../../linux/disk/capacity.ts';
import { describeHolders } from '../../linux/disk/device-users.ts';
import { knownDisks } from '../../linux/disk/known-disks.ts';
import { DEVICE_MAPPER, pathOfMap } from '../../linux/disk/maps.ts';
import { deviceNumber, readBlock } from '../../linux/disk/superblock.ts';
import { statfs } from '../../linux/files.ts';
import { loadModules } from '../../linux/host/modules.ts';
import { trustedPath } from '../../linux/host/trusted-path.ts';
import { mountAt } from '../../linux/mounts.ts';
import { isInstalled } from '../../linux/process/run.ts';
import { numberOf } from './filesystem/checks.ts';

/** The file system of this device, if it is the one that the directory shows. */
async function mountOf(device: string, path: string) {
  const mount = mountAt(await trustedPath(path));
  if (mount === null || numberOf(mount) !== deviceNumber(device)) return null;
  const { blocks, bsize } = await statfs(mount.directory);
  return { type: mount.type, directory: mount.directory, bytes: blocks * bsize };
}

/** A kernel without loadable modules may have everything built in, and modprobe cannot tell. */
async function missingModule(modules: readonly string[]): Promise<string | null> {
  return existsSync('/proc/modules') ? await loadModules(modules) : null;
}

export const LINUX = {
  ...DEVICE_MAPPER,
  isInstalled,
  missingModule,
  pathOfMap,
  refreshCapacity,
  describeHolders,
  kernelName,
  partitions,
  knownDisks,
  readBlock,
  mountOf,
} as const;

export type StackHost = typeof LINUX;
