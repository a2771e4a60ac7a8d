/** Tells an operator what keeps a stack of devices in use. */

import { textOf } from '../kernel-files.ts';
import { Slices } from '../process/slices.ts';
import {
  type BlockDevice,
  findBlockDevice,
  holdersOf,
  numberOf,
  partitions,
} from './block-device.ts';
import { MountNamespaces } from './mount-namespaces.ts';
import { rawOpeners, rawWriters } from './raw-writers.ts';

/** A user can make any number of copies. */
const MOST_DIRECTORIES = 20;

/** Names the mounts, writers and upper devices of a device such as `dm-3`, through all layers above it. */
async function usersOf(name: string, processesOf = rawWriters): Promise<readonly string[]> {
  const device = await findBlockDevice(`/dev/${name}`).catch(() => null);
  if (device === null) return []; // It was removed meanwhile.
  const above = await describeHolders(await holdersOf(device));
  return [...(await mountsEverywhere(device)), ...(await processesOf(device)), ...above];
}

/** Such as `/dev/mapper/shop is open: 4711 (backup)`. A reader counts too. `device` is null if the map is gone. */
export async function describeOpenMap(map: string, device: string | null): Promise<string> {
  const users = device === null ? [] : await usersOf(device, rawOpeners);
  // A process chooses its own name, and the text reaches a terminal.
  const names = users.join(', ').replace(/\p{Cc}/gu, '?');
  return `/dev/mapper/${map} is open${names === '' ? '' : `: ${names}`}`;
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
  const names = [name, ...partitions(name)];
  const numbers = names.map(numberOf);
  const paths = names.map((partition) => `/dev/${partition}`);
  const namespaces = new MountNamespaces();
  await namespaces.ofAllThreads(new Slices());
  // Btrfs names the disk only as its source. A user can give that source to a tmpfs, but cannot mount a Btrfs.
  const found = namespaces.all
    .flatMap(({ mounts }) => mounts)
    .filter(({ device, type, source }) =>
      type === 'btrfs' ? paths.includes(source) : numbers.includes(device),
    );
  return [...new Set(found.map(({ directory }) => directory))].slice(0, MOST_DIRECTORIES);
}
