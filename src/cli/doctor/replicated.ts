/** Checks that this node could follow the other leg of each replicated database, on every interconnect. */
import { isReplicated, legDevices, mirrorKey } from '../../cluster/mirror.ts';
import { portOfDatabase } from '../../config/replicated.ts';
import { mapValues } from '../../lib/map.ts';
import type { Defined } from './disks.ts';
import { type Findings, findingsOf } from './finding.ts';
import { portFacts } from './network.ts';

type Members = Parameters<typeof portFacts>[0];

const { good, unknown, failure } = findingsOf('replication');

export async function examineReplicated(
  { groups, node: self }: Pick<Defined, 'groups' | 'node'>,
  members: Members,
  tryPorts = portFacts,
): Promise<Findings> {
  const databases = groups.flatMap(({ group, resources }) =>
    resources
      .filter((resource) => isReplicated(resource) && legDevices(resource).has(self))
      .map(async (storage) => {
        const port = portOfDatabase(storage, resources);
        const peers = members
          .filter(({ node }) => node !== self && legDevices(storage).has(node))
          .map(({ node, addresses }) => ({
            node,
            addresses: mapValues(addresses, (address) => address.replace(/\d+$/, `${port}`)),
          }));
        const key = mirrorKey({ group, resource: storage.name });
        return (await tryPorts(peers)).map(({ node, interconnect, address, outcome }) => {
          const about = `${key}: ${node} at ${address} (${interconnect})`;
          if (outcome === 'accepted') return good(`${about} accepts connections`);
          // A node runs no server before its first copy, and a firewall may refuse in the same way.
          if (outcome === 'refused')
            return unknown(
              `${about} refuses connections`,
              `if its server runs, open TCP port ${port} there`,
            );
          return failure(
            `${about} cannot be reached`,
            `open TCP port ${port} between the two nodes`,
          );
        });
      }),
  );
  return (await Promise.all(databases)).flat();
}
