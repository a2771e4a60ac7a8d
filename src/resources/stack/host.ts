/** Port: the programs and the kernel of this machine, as the layers use them. The port decides nothing. */
import { kernelName, knownDisks, partitions } from '../../linux/disk/block-device.ts';
import { refreshCapacity } from '../../linux/disk/capacity.ts';
import { describeHolders } from '../../linux/disk/device-users.ts';
import { DEVICE_MAPPER, pathOfMap } from '../../linux/disk/maps.ts';
import { readBlock } from '../../linux/disk/superblock.ts';
import { isInstalled } from '../../linux/process/run.ts';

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
