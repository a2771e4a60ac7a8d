import performanceHooks from 'node:perf_hooks';
import { describe, expect, it, vi } from 'vitest';
import type { HistoryEntry } from '../../../src/cluster/state.ts';
import type { ClusterStatus, GroupStatus } from '../../../src/operator/api/operator.ts';
import { createMetrics, type Metrics } from '../../../src/operator/metrics/metrics.ts';
import { observe } from '../../../src/operator/status/observe.ts';
import { founded } from '../../cluster/a-cluster.ts';
import { applied } from '../../daemon/a-node.ts';
import { silentLogger } from '../../linux/logger/silent-logger.ts';
import { QUORATE, withVerdict } from '../server/fake-daemon.ts';

const lines = async (metrics: Metrics, change: Partial<ClusterStatus> = {}): Promise<string[]> =>
  (await metrics.text({ ...QUORATE, ...change }, 39))
    .split('\n')
    .filter((line) => line.startsWith('holdfast_'));
const ledger = (change: Partial<GroupStatus>) => ({
  groups: QUORATE.groups.map((group) => ({ ...group, ...change })),
});
const leased = (leaseRemainingMs: number | null) =>
  ledger({ local: { state: 'serving', epoch: 3, resources: [], leaseRemainingMs } });
const entry = (change: Partial<HistoryEntry>) =>
  applied({
    before: founded,
    after: founded,
    history: founded.history
      .slice(-1)
      .map((original) => ({ ...original, group: 'ledger', atMs: Infinity, ...change })),
  });

describe('createMetrics', () => {
  it('what watches the process does not wake it', async () => {
    const watching = vi.spyOn(performanceHooks, 'monitorEventLoopDelay');
    const text = await createMetrics().text(QUORATE, 0);
    const resolutions = watching.mock.calls.map(([options]) => options?.resolution ?? 10);
    watching.mockRestore();
    expect(resolutions).toHaveLength(1);
    expect(resolutions[0]).toBeGreaterThan(60_000);
    expect(text).toContain('process_cpu_seconds_total');
    expect(text).not.toContain('nodejs_eventloop_lag_p99_seconds');
  });

  it('exactly one role holds', async () => {
    const metrics = createMetrics({ processMetrics: false });
    await lines(metrics, { role: 'candidate' });
    const text = await lines(metrics, { role: 'follower', term: 7, commitIndex: 40 });
    expect(text).toContain('holdfast_raft_role{role="follower"} 1');
    expect(text).toContain('holdfast_raft_role{role="candidate"} 0');
    expect(text).toContain('holdfast_raft_term 7');
    expect(text).toContain('holdfast_raft_commit_index 40');
  });

  it('after a failover the old owner is not an owner any more', async () => {
    const metrics = createMetrics({ processMetrics: false });
    await lines(metrics, ledger({ phase: 'serving', owner: 'node1', epoch: 3 }));
    const text = await lines(metrics, ledger({ phase: 'taking-over', owner: 'node2', epoch: 4 }));
    expect(text.filter((line) => line.startsWith('holdfast_group_owner'))).toEqual([
      'holdfast_group_owner{group="ledger",node="node2"} 1',
    ]);
    expect(text).toContain('holdfast_group_epoch{group="ledger"} 4');
    expect(text).toContain('holdfast_group_phase{group="ledger",phase="serving"} 0');
  });

  it('a deleted group leaves nothing behind', async () => {
    const metrics = createMetrics({ processMetrics: false });
    metrics.count(entry({ event: 'repair', repair: { action: 'restart', resource: 'app' } }));
    expect(await lines(metrics, leased(250))).toContain(
      'holdfast_repairs_total{group="ledger",action="restart"} 1',
    );
    observe(entry({ event: 'deleted' }), metrics, silentLogger);
    expect((await lines(metrics, withVerdict({ ...QUORATE, groups: [] }))).join()).not.toContain(
      'ledger',
    );
  });

  it('phases are counted in seconds', async () => {
    const metrics = createMetrics({ processMetrics: false });
    const timing = { node: 'node2', startedMs: 5, durationMs: 40, incarnation: 1 };
    metrics.count(entry({ timings: [{ phase: 'mount', ...timing }] }));
    const text = await lines(metrics);
    expect(text).toContain('holdfast_phase_duration_seconds_sum{phase="mount"} 0.04');
    expect(text).toContain('holdfast_phase_duration_seconds_bucket{le="0.03",phase="mount"} 0');
  });

  it('a lease that ended has no remainder', async () => {
    const metrics = createMetrics({ processMetrics: false });
    expect(await lines(metrics, leased(250))).toContain(
      'holdfast_lease_remaining_seconds{group="ledger"} 0.25',
    );
    expect((await lines(metrics, leased(null))).join()).not.toContain('lease_remaining_seconds{');
  });

  it('links, lateness and changes of links have their series; two registries do not disturb', async () => {
    const metrics = createMetrics();
    createMetrics();
    metrics.count({ kind: 'link-changed', node: 'node2', over: 'lan-a', state: 'suspect' });
    metrics.count({ kind: 'woke-late', byMs: 7 });
    const text = await lines(metrics);
    expect(text).toContain('holdfast_link_state{node="node1",interconnect="lan-a",state="dead"} 1');
    expect(text).toContain(
      'holdfast_link_changes_total{node="node2",interconnect="lan-a",state="suspect"} 1',
    );
    expect(text).toContain('holdfast_loop_lateness_seconds_count 1');
    expect(text).toContain('holdfast_quorate 1');
    expect(await metrics.text(QUORATE, 0)).toContain('process_resident_memory_bytes');
  });
});
