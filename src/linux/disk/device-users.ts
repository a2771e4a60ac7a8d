/** Tells an operator what keeps a stack of devices in use. */
import { findBlockDevice, holdersOf, mountsEverywhere } from './block-device.ts';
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
