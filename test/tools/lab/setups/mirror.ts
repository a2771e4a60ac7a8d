/** Two servers without shared storage. Each has a local disk for each group, and a spare one. */
import { networkWitness } from '../failover-lab.ts';
import type { Lab } from '../lab.ts';
import { attachLocalDisks, localDevice } from '../local-disks.ts';
import type { Resource } from '../workloads/workload.ts';
import type { Setup } from './setup.ts';
import { KEY, storageStack } from './storage-stack.ts';

/** The name of the resource. */
export const MIRROR = 'mirror';

export const mirrorOn = ({ nodes }: Lab, disk: number): Resource => ({
  name: MIRROR,
  type: 'mirror',
  legs: Object.fromEntries(nodes.map(({ name }) => [name, localDevice(disk)])),
});

export const mirror: Setup = {
  name: 'mirror',
  about: 'two servers and a network witness, and for each group a mirror of two local disks',
  labs: ['kernel'],
  workloads: 'postgresql,ledger',
  roundsOfACluster: 40,
  except: ['io-errors', 'io-errors-everywhere', 'storage-pause'],
  // Without udev, dmsetup makes the device nodes.
  environment: { DM_DISABLE_UDEV: '1' },
  // No group uses the LUN. `holdfast recipe` only needs its identity.
  machines: (groups) => ({
    nodes: 2,
    luns: 1,
    localDisks: groups + 1,
    needs: { 'qemu-nbd': 'qemu-utils', dmsetup: 'dmsetup' },
  }),
  prepare: async (lab) => ({ witness: await networkWitness(lab) }),
  async afterBoot(node) {
    await attachLocalDisks(node);
    await node.ok('modprobe -a dm-mirror dm-era dm-zero nbd');
  },
  storage: async ({ lab, group, index, directory }, options) => ({
    resources: [mirrorOn(lab, index), { type: 'filesystem', fstype: 'ext4', directory, options }],
    luns: [],
    directories: [directory],
    stamps: null,
    mirror: { disk: index },
    create: `mirror create ${group}`,
  }),
};

/** A partition holds a volume group, whose volume holds ext4 inside LUKS. */
export const stackOnMirror: Setup = {
  ...mirror,
  hasOneGroup: true,
  machines(groups, kind) {
    const machines = mirror.machines(groups, kind);
    return {
      ...machines,
      needs: { ...machines.needs, ...storageStack.machines(groups, kind).needs, sfdisk: 'fdisk' },
    };
  },
  prepare: async (lab, groups) => ({
    ...(await storageStack.prepare?.(lab, groups)),
    ...(await mirror.prepare?.(lab, groups)),
  }),
  async afterBoot(node) {
    await mirror.afterBoot?.(node);
    await storageStack.afterBoot?.(node);
  },
  storage: async (place, options) => ({
    ...(await mirror.storage(place, options)),
    resources: [
      mirrorOn(place.lab, place.index),
      { name: 'part', type: 'partition', disk: MIRROR, number: 1 },
      { name: 'pool', type: 'volume-group', vgname: 'shop', disks: ['part'] },
      {
        name: 'vault',
        type: 'luks',
        disk: 'pool',
        volume: 'vault',
        size: '128MiB',
        'key-file': KEY,
      },
      { type: 'filesystem', disk: 'vault', fstype: 'ext4', directory: place.directory, options },
    ],
  }),
};
