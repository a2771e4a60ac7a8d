/** Three nodes as in a cloud: each has one NIC in a subnet of its own, 2 ms from the others. */
import { threeNodes } from './plain.ts';
import type { Setup } from './setup.ts';

export const routed: Setup = {
  ...threeNodes,
  name: 'routed',
  about: 'three nodes with one interconnect in three subnets, and clients behind a router',
  labs: ['native'],
  workloads: 'balanced,bgp,provider',
  except: ['one-interconnect'],
  // As `holdfast init` chooses on a virtual machine.
  timeouts: { detectionMs: 1_000, leaseMs: 6_000 },
  machines: (groups) => ({ nodes: 3, luns: groups, isRouted: true }),
};
