/**
 * A kernel keeps the size that a SCSI disk had at the login. If the LUN and its contents have grown on another node
 * since, the contents end beyond this node's disk. NVMe announces a new size by itself.
 */
import { constants, existsSync } from 'node:fs';
import { HoldfastError } from '../../lib/error.ts';
import { closeInThreadPool, openInThreadPool } from '../descriptors.ts';
import { writeFile } from '../files.ts';
import { textOf } from '../kernel-files.ts';
import { run } from '../process/run.ts';
import { kernelName, multipathMembers } from './block-device.ts';
import { isManaged, type MapOptions, resizeMap } from './device-mapper.ts';
import { ioctl } from './sg-io.ts';

/** linux/loop.h */
const LOOP_SET_CAPACITY = 0x4c07;

/**
 * Asks a disk, or the paths of a multipath map, for the current size.
 *
 * @throws HoldfastError DEVICE_UNREADABLE, COMMAND_*
 */
export async function refreshCapacity(device: string, options: MapOptions): Promise<void> {
  const name = kernelName(device);
  const paths = (await multipathMembers({ name }))?.map(kernelName) ?? [name];
  const rescan = async (path: string): Promise<void> => {
    const file = `/sys/block/${path}/device/rescan`;
    if (existsSync(file)) await writeFile(file, '1');
    else if (/^loop\d+$/.test(path)) await rescanLoop(device);
  };
  const rescans = paths.map(rescan);
  // A dead path may answer late or never, so a disk of unchanged size waits for one path only.
  await Promise.any(rescans).catch((cause: unknown) => {
    throw new HoldfastError('DEVICE_UNREADABLE', { device }, { cause });
  });
  if (!paths.some((path) => sectorsOf(path) > sectorsOf(name))) return;
  await Promise.allSettled(rescans);
  const map = textOf(`/sys/block/${name}/dm/name`);
  const sectors = Math.min(...paths.map(sectorsOf));
  if (await isManaged()) await run(['multipathd', 'resize', 'map', map], options);
  else if (sectors > sectorsOf(name)) await resizeMap(map, sectors, options);
}

async function rescanLoop(device: string): Promise<void> {
  const fd = await openInThreadPool(device, constants.O_RDONLY);
  await ioctl(fd, LOOP_SET_CAPACITY, null).finally(() => closeInThreadPool(fd));
}

function sectorsOf(name: string): number {
  return Number(textOf(`/sys/class/block/${name}/size`));
}
