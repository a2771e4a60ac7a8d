/** Tells an operator what keeps a stack of devices in use. */
import { Slices } from '../process/slices.ts';
import {
  type BlockDevice,
  findBlockDevice,
  holdersOf,
  numberOf,
  partitions,
} from './block-device.ts';
import { livingNamespaces } from './filesystem-holders.ts';
import { textOf } from './kernel-files.ts';
import { rawWriters } from './raw-writers.ts';

/** Names the mounts, writers and upper devices of a device such as `dm-3`, through all layers above it. */
async function usersOf(name: string): Promise<readonly string[]> {
  const device = await findBlockDevice(`/dev/${name}`).catch(() => null);
  if (device === null) return []; // It was removed meanwhile.
  const above = await describeHolders(await holdersOf(device));
  return [...(await mountsEverywhere(device)), ...(await rawWriters(device)), ...above];
}

/** Turns `dm-3` into `shop-data (used by /srv/db)`. */
export function describeHolders(names: readonly string[]): Promise<readonly string[]> {
  return Promise.all(
    names.map(async (name) => {
      const known = textOf(`/sys/block/${name}/dm/name`) || name;
      const users = await usersOf(name);
      return users.length === 0 ? known : `${known} (used by ${users.join(', ')})`;
    }),
  );
}

/** Where the disk or a partition is mounted, in any mount namespace that a process lives in. */
export async function mountsEverywhere({ name }: BlockDevice): Promise<readonly string[]> {
  // Btrfs shows an anonymous device number and names the disk only as its source.
  const marks = [name, ...partitions(name)].flatMap((partition) => [
    numberOf(partition),
    `/dev/${partition}`,
  ]);
  const all = [...(await livingNamespaces(new Slices())).values()].flatMap(({ mounts }) => mounts);
  const found = all.filter(
    ({ device, source }) => marks.includes(device) || marks.includes(source),
  );
  return [...new Set(found.map(({ directory }) => directory))];
}
