import { expect, it } from 'vitest';
import { examineReplicated } from '../../../src/cli/doctor/replicated.ts';
import { member } from '../../cluster/a-cluster.ts';
import { replicatedGroup } from '../../operator/orders/a-replicated-database.ts';

it.each([
  ['accepted', 'good'],
  ['refused', 'unknown'],
  ['silent', 'failure'],
  ['unreachable', 'failure'],
] as const)("the other leg's port is %s on both interconnects", async (outcome, level) => {
  const examine = (node: string) =>
    examineReplicated(
      { node, groups: [replicatedGroup({ port: 5433 })] },
      [1, 2, 3].map(member),
      async (peers) =>
        peers.flatMap(({ node, addresses }) =>
          Object.entries(addresses).map(([interconnect, address]) => ({
            node,
            interconnect,
            address,
            outcome,
          })),
        ),
    );
  expect(await examine('n1')).toMatchObject([
    { level, text: expect.stringContaining('n2 at 10.0.0.2:5433') },
    { level, text: expect.stringContaining('n2 at 10.0.1.2:5433') },
  ]);
  expect(await examine('n3')).toEqual([]);
});
