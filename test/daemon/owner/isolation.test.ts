/** When the loss of a connection costs the lease. */
import { expect, it } from 'vitest';
import { extensionOfNode } from '../../../src/cluster/queries.ts';
import { Isolation } from '../../../src/daemon/owner/isolation.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { INTERCONNECTS } from '../../tools/simulation/cluster.ts';
import { startChecked } from '../../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';
import { aNode } from '../a-node.ts';

it.each([
  ['no connection is left', {}, ['isolated']],
  [
    'the last connection opened after the request of the lease',
    { reconnectedMs: 501 },
    ['isolated'],
  ],
  ['the last connection opened before that request', { reconnectedMs: 500 }, []],
])('when %s', (_, remaining, expected) => {
  const node = aNode({
    lease: { oldestRequest: { kind: 'made', atMs: 500 } },
    witness: { isVoter: false },
    pulse: { servers: ['node1', 'node2', 'node3'] },
  });
  const effects = new Isolation(node).step({ kind: 'alone', ...remaining }, 1_000);
  expect(effects.map(({ kind }) => kind)).toEqual(expected);
});

it.each([
  ['inherited', ['isolated']],
  ['none', []],
] as const)('when a connection is left and the oldest request is %s', (kind, expected) => {
  const node = aNode({
    lease: { oldestRequest: { kind } },
    witness: { isVoter: false },
    pulse: { servers: ['node1', 'node2', 'node3'] },
  });
  const effects = new Isolation(node).step({ kind: 'alone', reconnectedMs: 1 }, 1_000);
  expect(effects.map((effect) => effect.kind)).toEqual(expected);
});

async function servingCluster() {
  const cluster = new ScenarioCluster({ nodes: 3, leaseMs: 6_000, pulse: true });
  const { clock } = cluster;
  startChecked(cluster);
  await clock.advance(5_000);
  expect(cluster.serving()).toBe('node1');
  const owner = cluster.machine('node1');
  const driver = () => assertDefined(owner.daemon, 'a daemon').driver;
  return { cluster, clock, owner, driver };
}

it("an owner's new daemon keeps its lease if the peer that it reached first restarts next", async () => {
  const { cluster, clock, owner, driver } = await servingCluster();
  for (const over of INTERCONNECTS) cluster.cutPath('node1', 'node3', over, true);
  void owner.restartDaemon(300);
  await clock.advance(1_000);
  cluster.healAll();
  const hasOrdinaryLease = () => extensionOfNode(driver().replica.state, 'node1') === null;
  expect(await clock.until(hasOrdinaryLease, 4_000, 1)).toBe(true);

  void cluster.machine('node2').restartDaemon(300);
  await clock.advance(3_000);
  expect(driver().lapses.summary(clock.now()), cluster.story()).toBeNull();
});

it.each([0, 450])(
  'an owner keeps its lease if one peer restarts right after the other (%d ms later)',
  async (delayMs) => {
    const { cluster, clock, driver } = await servingCluster();
    await clock.advance(delayMs);
    for (const peer of ['node2', 'node3']) {
      const isHeard = () => driver().detection.view(clock.now()).nodes[peer]?.state === 'alive';
      void cluster.machine(peer).restartDaemon(300);
      expect(await clock.until(() => !isHeard(), 3_000, 1)).toBe(true);
      expect(await clock.until(isHeard, 3_000, 1)).toBe(true);
      // A round trip to the leader, and one to the guardian.
      await clock.advance(20);
    }
    expect(driver().lapses.summary(clock.now()), cluster.story()).toBeNull();
  },
);
