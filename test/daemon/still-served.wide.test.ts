/** After a power failure of all nodes, the leader's last confirmation bounds the unknown time. */
import { expect, it } from 'vitest';
import { recordOf } from '../../src/cluster/outages/records.ts';
import { CONFIRM_EVERY_MS } from '../../src/daemon/raft/outage-dates.ts';
import { outagesIn, summaryOf } from '../../src/operator/status/outages.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import {
  ScenarioCluster,
  type ScenarioClusterOptions,
} from '../tools/simulation/scenario-cluster.ts';

const [AFTER_MS, DARK_MS] = [20_000, 5_000];

async function serving(options: ScenarioClusterOptions) {
  const cluster = new ScenarioCluster({ ...options, leaseMs: 6_000, pulse: false });
  startChecked(cluster);
  const driver = () => cluster.machine('node1').driver;
  const record = () => recordOf(driver().replica.state, 'g');
  const until = async (holds: () => boolean) =>
    expect(await cluster.clock.until(holds, 60_000), cluster.story()).toBe(true);
  await until(() => record()?.present.kind === 'served');
  for (const client of cluster.clients) client.stop();
  return { cluster, driver, record, until };
}

it('the outage reaches back to the confirmation, and not to the start of the group', async () => {
  const { cluster, record, until } = await serving({ nodes: 3 });
  await cluster.clock.advance(CONFIRM_EVERY_MS + AFTER_MS);
  for (const machine of cluster.machines) machine.powerOff();
  await cluster.clock.advance(DARK_MS);
  for (const machine of cluster.machines) {
    machine.powerOn();
    machine.start();
  }
  await cluster.clock.advance(1_000);
  await until(() => record()?.totals.unplanned === 1);
  const outage = outagesIn(record(), 0).map(summaryOf).at(-1);
  expect(outage?.unknownMs).toBeGreaterThan(AFTER_MS + DARK_MS);
  expect(outage?.unknownMs).toBeLessThan(CONFIRM_EVERY_MS / 4);
});

it('a server that goes on with the witness confirms nothing, so its peer can still take over', async () => {
  const { cluster, driver, until } = await serving({ nodes: 2, witness: true });
  await until(() => driver().witness.isVoter);
  await cluster.clock.advance(AFTER_MS);
  cluster.machine('node2').powerOff();
  await cluster.clock.advance(AFTER_MS);
  const { commitIndex } = driver().raft;
  await cluster.clock.advance(CONFIRM_EVERY_MS);
  expect(driver().raft.commitIndex).toBe(commitIndex);
});
