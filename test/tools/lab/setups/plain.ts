/** The set-ups whose file systems lie directly on their LUNs. */
import { witnessOn } from '../failover-lab.ts';
import { plainStorage, type Setup } from './setup.ts';

const oneDisk: Setup['storage'] = (place, options) =>
  plainStorage(place, options, { luns: [place.index], fstype: 'ext4' });

export const threeNodes: Setup = {
  name: 'three-nodes',
  about: 'three nodes, and a LUN with ext4 for each group',
  labs: ['native', 'kernel'],
  machines: (groups) => ({ nodes: 3, luns: groups }),
  storage: oneDisk,
};

export const twoServers: Setup = {
  name: 'two-servers',
  about: 'two servers and a witness: one on the network, or with guest kernels a LUN',
  labs: ['native', 'kernel'],
  machines: (groups, kind) => ({ nodes: 2, luns: kind === 'kernel' ? groups + 1 : groups }),
  prepare: async (lab, groups) => ({ witness: await witnessOn(lab, groups) }),
  storage: oneDisk,
};

export const twoDisks: Setup = {
  name: 'two-disks',
  about: 'three nodes, and for each group two LUNs, one of them with XFS',
  labs: ['native', 'kernel'],
  machines: (groups) => ({ nodes: 3, luns: 2 * groups }),
  storage: (place, options) =>
    plainStorage(place, options, { luns: [2 * place.index, 2 * place.index + 1], fstype: 'xfs' }),
};

export const nvme: Setup = {
  ...twoDisks,
  name: 'nvme',
  about: 'as two-disks, on the NVMe target of Linux',
  labs: ['kernel'],
  system: 'debian-testing',
  // After a crash on every node, only an operator can allow a start (docs/configure/storage.md).
  faults: ['power-loss', 'freeze', 'isolate', 'storage-cut', 'one-interconnect', 'move', 'restart'],
  machines: (groups) => ({ nodes: 3, luns: 2 * groups, transport: 'nvme' }),
};
