/** One seed of each scenario about the pulse, with the default timeouts, and the reach of its excuse. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { whyGroup, whyNode } from '../../../src/operator/explain/why.ts';
import { createMetrics } from '../../../src/operator/metrics/metrics.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { expectGuaranteesKept } from './expect-promises.ts';
import { ObservedMesh } from './observed-mesh.ts';
import { ScenarioCluster } from './scenario-cluster.ts';
import { SCENARIO_NAMES, scenarioScript } from './scenarios.ts';

it.each(SCENARIO_NAMES.filter((name) => name.includes('dark')))('%s', async (name) => {
  const { failovers, excusedMs } = await expectGuaranteesKept(scenarioScript(name, 3));
  expect(failovers > 0).toBe(name !== 'slow is not dark');
  if (name === 'dark and stopped') expect(excusedMs).toBeGreaterThan(0);
  if (name === 'dark and cut') expect(excusedMs).toBe(0);
});

async function served() {
  const cluster = new ScenarioCluster({ nodes: 3, pulse: true, leaseMs: 6_000 });
  onTestFinished(() => {
    cluster.end();
    expect(cluster.violations, cluster.story()).toEqual([]);
  });
  cluster.start();
  await cluster.clock.advance(2_000);
  expect(cluster.serving()).toBe('node1');
  return { cluster, clock: cluster.clock, owner: cluster.machine('node1') };
}

describe('an owner that is dark', () => {
  it('keeps its successor waiting while its kernel answers for the address', async () => {
    const { cluster, clock, owner } = await served();
    owner.stopDaemon();
    for (const over of ['ic1', 'ic2']) cluster.cut('node1', over, true);
    await clock.advance(2_000);
    expect([cluster.owner('g')?.name, cluster.showing()]).toEqual(['node2', ['node1']]);
    expect(owner.mayAnswer('g')).toBe(false);
    owner.continueDaemon();
    await clock.advance(300);
    expect(cluster.serving()).toBe('node2');
  });

  it('is excused for 150 ms after a thaw, and the history names its pause', async () => {
    const { cluster, clock, owner } = await served();
    owner.freeze(true);
    await clock.advance(700);
    owner.thaw();
    await clock.advance(149);
    expect(owner.darkExcuse.coversAddress('g')).toBe(true);
    await clock.advance(2);
    expect([owner.darkExcuse.holds, cluster.showing()]).toEqual([false, ['node2']]);
    await clock.advance(2_000);
    expect(cluster.history.filter(({ event }) => event === 'returned')).toMatchObject([
      { node: 'node1' },
    ]);
  });
});

const statusOn = (cluster: ScenarioCluster, node: string) =>
  clusterStatus(cluster.machine(node).runtime, 'test');

it('no client notices forged marks', async () => {
  expect((await expectGuaranteesKept(scenarioScript('forged marks', 1))).failovers).toBe(0);
});

it('the keys of the pings reach no step of a driver, and no status', async () => {
  const { cluster, clock } = await served();
  const sendHeartbeat = vi.spyOn(ObservedMesh.prototype, 'sendHeartbeat');
  onTestFinished(() => sendHeartbeat.mockRestore());
  const steps: unknown[] = [];
  cluster.traced = (_, step) => steps.push(step);
  await clock.advance(1_100);
  const keys = new Set(sendHeartbeat.mock.calls.map(([, , heartbeat]) => heartbeat.pingKey));
  const shown = JSON.stringify([steps, statusOn(cluster, 'node1')]);
  expect(keys.size).toBe(6);
  expect(shown).toContain('"kind":"heartbeat"');
  for (const key of keys) expect(shown).not.toContain(key);
});

it('a lapse shows in `why` on every node, and in the metrics of its own', async () => {
  const { cluster, clock, owner } = await served();
  owner.runtime.post({ kind: 'marked', node: 'node2' });
  await clock.advance(2_000);
  const sentence =
    /lease of node1 has lapsed once .* 2\.0 s ago, because .* lost contact .* It lasted \d+ ms/;
  for (const { name } of cluster.machines) {
    const status = statusOn(cluster, name);
    expect(JSON.stringify(whyGroup(status, [], 'g'))).toMatch(sentence);
    expect(JSON.stringify(whyNode(status, [], 'node1'))).toMatch(sentence);
    expect(JSON.stringify(whyNode(status, [], 'node2'))).not.toContain('lapse');
    expect(await createMetrics({ processMetrics: false }).text(status, 0)).toContain(
      `holdfast_lease_lapses_total ${name === 'node1' ? 1 : 0}`,
    );
  }
});

it('a move is no lapse', async () => {
  const { cluster, clock, owner } = await served();
  void owner.runtime.submit(
    { kind: 'set-mode', subject: { kind: 'node', node: 'node1' }, mode: 'standby', by: 'test' },
    1_000,
  );
  await clock.advance(3_000);
  expect(cluster.serving()).toBe('node2');
  expect(statusOn(cluster, 'node3').members.filter(({ lapses }) => lapses)).toEqual([]);
});
