/**
 * A kernel keeps the size that a SCSI disk had at the login. If the LUN and its contents have grown on another node
 * since, the contents end beyond this node's disk. NVMe announces a new size by itself.
 */
import { existsSync } from 'node:fs';
import { HoldfastError } from '../../lib/error.ts';
import { writeFile } from '../files.ts';
import { run } from '../process/run.ts';
import { kernelName, multipathMembers } from './block-device.ts';
import { isManaged, type MapOptions } from './device-mapper.ts';
import { textOf } from './kernel-files.ts';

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
  };
  const rescans = paths.map(rescan);
  // A dead path may answer late or never, so a disk of unchanged size waits for one path only.
  await Promise.any(rescans).catch((cause: unknown) => {
    throw new HoldfastError('DEVICE_UNREADABLE', { device }, { cause });
  });
  if (paths.some((path) => sectorsOf(path) > sectorsOf(name)) && (await isManaged())) {
    await Promise.allSettled(rescans);
    await run(['multipathd', 'resize', 'map', textOf(`/sys/block/${name}/dm/name`)], options);
  }
}

function sectorsOf(name: string): number {
  return Number(textOf(`/sys/class/block/${name}/size`));
}
