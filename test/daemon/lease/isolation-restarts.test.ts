/** Daemons restart one right after the other, and the owner keeps its lease. */
import { expect, it } from 'vitest';
import { extensionOfNode } from '../../../src/cluster/queries.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { INTERCONNECTS } from '../../tools/simulation/cluster.ts';
import { startChecked } from '../../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';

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
