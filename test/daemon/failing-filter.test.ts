/** The packet filter refuses each change. The whole cluster runs on a virtual clock. */
import { expect, it } from 'vitest';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';

/** A renewal is due each second. Returns whether the owner's lease has lapsed. */
async function lapsesAfterFailing(durationMs: number): Promise<boolean> {
  const cluster = new ScenarioCluster({ nodes: 3, leaseMs: 6_000 });
  startChecked(cluster);
  await cluster.clock.advance(3_000);
  const owner = cluster.machine('node1');
  expect(cluster.serving()).toBe('node1');
  const application = owner.kernel?.applications.get('g/app');
  owner.illness.filterFails = true;
  await cluster.clock.advance(durationMs);
  owner.illness.filterFails = false;
  await cluster.clock.advance(7_000);
  expect(cluster.serving(), cluster.story()).toBe('node1');
  expect(application?.isAlive, 'the same process serves on').toBe(true);
  return Boolean(owner.driver.lapses.summary(owner.hostNow));
}

it('a failed renewal suspends no group', async () => {
  expect(await lapsesAfterFailing(1_200)).toBe(false);
});

it('a packet filter that keeps failing suspends the group before its lease ends, and does not kill it', async () => {
  expect(await lapsesAfterFailing(3_500)).toBe(true);
});
