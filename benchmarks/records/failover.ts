/**
 * A failover among three real drivers in the simulation. Its clock is virtual, so the figures are CPU time, and contain
 * no wait for a lease or a disk.
 */
import type { OutageRecord } from '../../src/cluster/outages/schema.ts';
import type { GroupState } from '../../src/cluster/state.ts';
import { assert, assertDefined } from '../../src/lib/assert.ts';
import { createOperatorView, type OperatorViewOptions } from '../../src/operator/operator-view.ts';
import { ScenarioCluster } from '../../test/tools/simulation/scenario-cluster.ts';
import { withPast } from './filled.ts';

export type FailoverCosts = {
  /** From the power loss until the last group is served. */
  readonly failoverCpuMs: number;
  readonly movedGroups: number;
};

const LIMIT_MS = 120_000;
const LOOK_EVERY_MS = 50;
const SETTLE_MS = 3_000;

/** As a node other than `lost` has them. */
function groupsOf({ machines }: ScenarioCluster, lost = ''): readonly GroupState[] {
  const { driver } = assertDefined(
    machines.find(({ name }) => name !== lost),
    'a node',
  );
  return Object.values(driver.replica.state.groups);
}

async function untilServed(cluster: ScenarioCluster, groups: number, lost = ''): Promise<void> {
  const areServed = () =>
    groupsOf(cluster, lost).filter(({ phase, owner }) => phase === 'serving' && owner !== lost)
      .length === groups;
  assert(await cluster.clock.until(areServed, LIMIT_MS, LOOK_EVERY_MS), 'all groups are served');
}

/** Its groups have no resources, so nothing hides the cost of their records. */
export async function servingCluster(count: number): Promise<ScenarioCluster> {
  const cluster = new ScenarioCluster({ nodes: 3, groups: [], leaseMs: 6_000 });
  cluster.start();
  await cluster.clock.advance(4 * SETTLE_MS);
  const view = createOperatorView(cluster.machine('node1').runtime, {} as OperatorViewOptions);
  const groups = Array.from({ length: count }, (_, at) => ({
    group: `group${at}`,
    resources: [],
    preferred: [],
  }));
  const rest = { gone: [], capacities: {}, prune: false, dryRun: false, yes: false };
  await Promise.all([view.apply({ groups, ...rest }, 'bench'), untilServed(cluster, count)]);
  return cluster;
}

/** Gives each group this record, and cuts the power of the node with the most groups. It returns afterwards. */
export async function failoverCosts(
  cluster: ScenarioCluster,
  record: OutageRecord,
): Promise<FailoverCosts> {
  await cluster.clock.advance(SETTLE_MS);
  for (const { driver } of cluster.machines)
    driver.replica.state = withPast(driver.replica.state, record);
  const groups = groupsOf(cluster);
  const [busiest] = [...Map.groupBy(groups, ({ owner }) => owner ?? '')].sort(
    ([, a], [, b]) => b.length - a.length,
  );
  const [lost, moved] = assertDefined(busiest, 'an owner');
  const machine = cluster.machine(lost);
  const usedBefore = process.cpuUsage();
  machine.powerOff();
  await untilServed(cluster, groups.length, lost);
  const { user, system } = process.cpuUsage(usedBefore);
  machine.powerOn();
  machine.start();
  return { failoverCpuMs: (user + system) / 1_000, movedGroups: moved.length };
}
