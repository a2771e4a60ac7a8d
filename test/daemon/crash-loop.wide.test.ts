/** An application that crashes too rarely to use up its `restarts` is a warning on every node. */
import { afterEach, expect, it } from 'vitest';
import { checkOf } from '../../src/cli/inspect/check.ts';
import type { GroupDefinition } from '../../src/cluster/definition.ts';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { QUIET_MS } from '../../src/cluster/repairs.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { answer } from '../../src/operator/context.ts';
import { createMetrics } from '../../src/operator/metrics/metrics.ts';
import { forgetFailures } from '../../src/operator/orders/order.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

const GROUP = groupNamed('g', ['node1']);
const APP = assertDefined(GROUP.resources.at(-1), 'app');
const EXPORTER = { ...APP, name: 'exporter', needs: ['app'], critical: false } as const;

let cluster: ScenarioCluster;
afterEach(() => cluster.end());

const runtime = () => cluster.machine('node3').runtime;
const checks = () =>
  cluster.machines.map(({ runtime }) => checkOf(answer(runtime, clusterStatus(runtime, '1'))));
const exitCodes = () => checks().map(({ exitCode }) => exitCode);

async function serve(change: Partial<GroupDefinition> = {}): Promise<void> {
  const groups = [{ ...GROUP, ...change }];
  cluster = new ScenarioCluster({ nodes: 3, groups, leaseMs: 6_000, trusting: true });
  startChecked(cluster);
  expect(await cluster.clock.until(() => exitCodes().join() === '0,0,0', 20_000)).toBe(true);
  await cluster.clock.advance(3_000);
}

async function crash(resource: string, thenMs: number): Promise<void> {
  cluster.machine(cluster.serving() ?? '').kernel?.kill(`g/${resource}`);
  await cluster.clock.advance(thenMs);
}

it('the second crash is a warning in the check and in the metrics, until a cleanup', async () => {
  await serve();
  await crash('app', 32_000);
  expect(exitCodes()).toEqual([0, 0, 0]);
  await crash('app', 3_000);
  for (const { line } of checks())
    expect(line).toMatch(
      /^HOLDFAST WARNING - g needs repeated repairs, last for app: \w+; 2 so far/,
    );
  expect(
    await createMetrics({ processMetrics: false }).text(clusterStatus(runtime(), '1'), 0),
  ).toContain('holdfast_danger{level="warning",kind="group",name="g",planned="false"} 1');
  const cleanup = forgetFailures(runtime(), { kind: 'group', group: 'g' }, 'ada');
  await cluster.clock.advance(2_000);
  await cleanup;
  expect(exitCodes()).toEqual([0, 0, 0]);
});

it('an optional resource that crashes every seven seconds is a warning, until a quiet hour', async () => {
  await serve({ resources: [...GROUP.resources, EXPORTER] });
  await crash('exporter', 7_000);
  await crash('exporter', 7_000);
  expect(checks()[2]?.line).toContain('g needs repeated repairs, last for exporter');
  expect(exitCodes()).toEqual([1, 1, 1]);
  cluster.wallSkewMs += QUIET_MS;
  expect(exitCodes()).toEqual([0, 0, 0]);
});

it('without restarts, the failovers count', async () => {
  await serve({ policy: { ...DEFAULT_POLICY, restarts: { count: 0, windowMs: 60_000 } } });
  await crash('app', 10_000);
  expect(exitCodes()).toEqual([0, 0, 0]);
  await crash('app', 10_000);
  expect(checks()[2]?.line).toContain('g needs repeated repairs, last by a failover');
});

it("an operator's restarts are no repairs", async () => {
  await serve({ resources: [...GROUP.resources, EXPORTER] });
  const processOf = (name: string) =>
    cluster.machine('node1').kernel?.applications.get(`g/${name}`);
  for (const resource of ['app', 'exporter', 'app', 'exporter']) {
    const before = processOf(resource);
    void runtime().submit(
      { kind: 'order-resource', group: 'g', resource, verb: 'restart', by: 'ada' },
      1_000,
    );
    await cluster.clock.advance(6_000);
    expect(processOf(resource)).not.toBe(before);
  }
  expect(exitCodes()).toEqual([0, 0, 0]);
});
