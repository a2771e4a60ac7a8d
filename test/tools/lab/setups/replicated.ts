/**
 * PostgreSQL with a running standby on node1 and node2. Each of them mounts a LUN that no other node uses.
 * So a power loss takes the writes that were not synced, and a fault of the storage hits a leg.
 */
import { networkWitness } from '../failover-lab.ts';
import type { Lab, Machine } from '../lab.ts';
import type { Resource } from '../workloads/workload.ts';
import { FORMAT_LIMIT_MS, type Setup } from './setup.ts';

/** The name of the resource. */
export const REPLICATED = 'replicated';
/** The nodes that have a leg. */
export const LEG_NODES: readonly number[] = [1, 2];
/** Where each of them mounts its LUN. */
export const LEG_MOUNT = '/srv';

const deviceOf = ({ id }: Machine) => `/dev/lab/lun${id - 1}`;

export const replicatedIn = (directory: string): Resource => ({
  name: REPLICATED,
  type: 'replicated',
  directory,
  nodes: LEG_NODES.map((id) => `node${id}`),
});

export async function formatLegs(lab: Lab): Promise<void> {
  const format = (node: Machine) =>
    node.ok(
      `mkfs.ext4 -qF -m0 -J size=16 -E lazy_itable_init=0 ${deviceOf(node)}`,
      FORMAT_LIMIT_MS,
    );
  await Promise.all(LEG_NODES.map((id) => format(lab.guest(id))));
}

/** As a line in /etc/fstab would. */
export async function mountLeg(node: Machine): Promise<void> {
  if (!LEG_NODES.includes(node.id)) return;
  await node.ok(`mount ${deviceOf(node)} ${LEG_MOUNT}`, FORMAT_LIMIT_MS);
}

export const replicatedOnThree: Setup = {
  name: 'replicated-three-nodes',
  about: 'three nodes, two of which run PostgreSQL and its standby',
  labs: ['native'],
  workloads: 'pgbench-archived',
  roundsOfACluster: 25,
  hasOneGroup: true,
  // After an I/O error, only an operator mounts a node's own file system again. The group has no mount options.
  except: ['io-errors', 'io-errors-everywhere', 'apply-storage'],
  machines: () => ({ nodes: 3, luns: LEG_NODES.length }),
  isReplicated: true,
  async prepare(lab) {
    await formatLegs(lab);
    return {};
  },
  afterBoot: mountLeg,
  storage: async ({ group, directory }) => ({
    resources: [replicatedIn(directory)],
    luns: [],
    directories: [],
    stamps: null,
    create: `mirror create ${group}`,
  }),
};

export const replicatedOnTwo: Setup = {
  ...replicatedOnThree,
  name: 'replicated-two-servers',
  about: 'two servers that run PostgreSQL and its standby, and a network witness',
  machines: () => ({ nodes: 2, luns: LEG_NODES.length }),
  async prepare(lab) {
    await formatLegs(lab);
    return { witness: await networkWitness(lab) };
  },
};

export const replicated: Setup = {
  ...replicatedOnTwo,
  name: 'replicated',
  about: 'the last two in turns, for 100 rounds',
  turns: [replicatedOnTwo, replicatedOnThree],
  rounds: 100,
};
