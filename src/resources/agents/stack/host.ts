/** Port: the programs and the kernel of this machine, as the layers use them. The port decides nothing. */
import { kernelName, knownDisks, partitions } from '../../../system/disk/block-device.ts';
import { refreshCapacity } from '../../../system/disk/capacity.ts';
import { describeHolders } from '../../../system/disk/device-users.ts';
import { DEVICE_MAPPER, pathOfMap } from '../../../system/disk/maps.ts';
import { readBlock } from '../../../system/disk/superblock.ts';
import { isInstalled } from '../../../system/process/run.ts';

export const LINUX = {
  ...DEVICE_MAPPER,
  isInstalled,
  pathOfMap,
  refreshCapacity,
  describeHolders,
  kernelName,
  partitions,
  knownDisks,
  readBlock,
} as const;

export type StackHost = typeof LINUX;
