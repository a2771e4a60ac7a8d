/** Finds the devices of a shared disk on this machine. Only a fenced device may be mounted. */
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { HoldfastError } from '../../../lib/error.ts';
import { findBlockDevice, multipathAbove } from '../../../linux/disk/block-device.ts';
import { findByIdentity } from '../../../linux/disk/known-disks.ts';
import { type DiskParameters, diskParameters } from './parameters.ts';

/** Types 1 and 3 allow one device, and NVMe has no other type. Only the first that is found may then be mounted. */
export async function whereabouts(parameters: DiskParameters): Promise<readonly string[]> {
  const { devices, identity, type } = parameters;
  const found = devices.length > 0 || identity === null ? devices : await findByIdentity(identity);
  if (found.length === 0) throw new HoldfastError('DISK_NOT_FOUND', { identity });
  const used = type === 1 || type === 3 ? found.slice(0, 1) : found;
  if (parameters.adapter === 'emulated') return used;
  const disks = await Promise.all(used.map(findBlockDevice));
  const isNvme = disks[0]?.name.startsWith('nvme');
  if (type === 1 || type === 3 || isNvme) return disks.slice(0, 1).map((disk) => disk.path);
  // Paths that a multipath map uses are used through the map.
  const above = await Promise.all(disks.map((disk) => multipathAbove(disk)));
  const maps = new Set(above.filter((map) => map !== null));
  // A path that a map does not have is put into it by the defence, and is not used beside it.
  return maps.size > 0 ? [...maps] : disks.map((disk) => disk.path);
}

/** The device that the owner mounts. @throws HoldfastError DISK_NOT_FOUND, RESOURCE_MISCONFIGURED */
export async function deviceOfDisk(definition: ResourceDefinition): Promise<string> {
  const parameters = diskParameters(definition);
  if (!parameters.ok) {
    const { detail } = parameters.error;
    throw new HoldfastError('RESOURCE_MISCONFIGURED', { resource: definition.name, detail });
  }
  const [device] = await whereabouts(parameters.value);
  if (device === undefined) throw new HoldfastError('DISK_NOT_FOUND', { disk: definition.name });
  return device;
}
