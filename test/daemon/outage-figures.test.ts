/** What `timeline` and `status` say about an outage, against what the clients of a simulated cluster see. */
import { describe, expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { estimateText } from '../../src/operator/explain/entry.ts';
import { createMetrics } from '../../src/operator/metrics/metrics.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { groupTimelines } from '../../src/operator/status/timelines.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

const LEASE_MS = 6_000;

async function serving({ pulse = true, waitsForLease = false } = {}) {
  const policy = { ...DEFAULT_POLICY, waitsForLease };
  const groups = [{ ...groupNamed('g', ['node1', 'node2']), policy }];
  const cluster = new ScenarioCluster({ nodes: 3, leaseMs: LEASE_MS, pulse, groups });
  startChecked(cluster);
  const observer = cluster.machine('node3').runtime;
  const status = () => clusterStatus(observer, '1');
  const until = async (holds: () => boolean) =>
    expect(await cluster.clock.until(holds, 60_000), cluster.story()).toBe(true);
  await until(() => status().verdict.line === 'served');
  await cluster.clock.advance(LEASE_MS);
  const isServedIn = (epoch: number) =>
    status().groups[0]?.epoch === epoch && status().groups[0]?.phase === 'serving';
  return { cluster, observer, status, until, isServedIn };
}

describe('the phase `detect`', () => {
  async function failOver(fault: 'killDaemon' | 'stopDaemon' | 'powerOff', options = {}) {
    const { cluster, observer, until, isServedIn } = await serving(options);
    const silentMs = () =>
      observer.driver.detection.view(observer.world.clock.now()).nodes['node1']?.silentMs;
    await until(() => (silentMs() ?? 0) > 700);
    const beganMs = cluster.clock.now();
    cluster.machine('node1')[fault]();
    await until(() => isServedIn(2));
    const { state } = observer.driver.replica;
    const [newest] = groupTimelines(state, assertDefined(state.groups['g'], 'g'), 0, 1);
    const { phasesMs } = assertDefined(newest, 'a timeline').build();
    return { detectMs: phasesMs.detect, sinceFaultMs: cluster.clock.now() - beganMs };
  }

  it.each(['killDaemon', 'powerOff'] as const)(
    'does not begin at the last heartbeat: %s',
    async (fault) => {
      const { detectMs = 0, sinceFaultMs } = await failOver(fault);
      expect(detectMs).toBeLessThan(Math.min(700, sinceFaultMs));
    },
  );

  it('is missing if only the daemon hangs, because its group serves meanwhile', async () => {
    expect((await failOver('stopDaemon')).detectMs).toBeUndefined();
  });

  it('is the whole silence without a pulse', async () => {
    expect((await failOver('powerOff', { pulse: false })).detectMs).toBeGreaterThan(LEASE_MS / 2);
  });
});

describe('the estimate of a failover', () => {
  async function withDatabase(options = {}) {
    const served = await serving(options);
    const database: { recoveryMs?: number } = { recoveryMs: 2_000 };
    for (const { runtime } of served.cluster.machines) {
      const agent = assertDefined(runtime.world.agents.get('application'), 'the agent');
      const monitor = agent.monitor.bind(agent);
      agent.monitor = async (...call) => ({ ...(await monitor(...call)), ...database });
    }
    const estimate = () => served.status().groups[0]?.failoverEstimate;
    await served.until(() => estimate() !== undefined);
    return { ...served, database, estimate };
  }

  it('is missing for an application that gives none', async () => {
    expect((await serving()).status().groups[0]?.failoverEstimate).toBeUndefined();
  });

  it('is missing while no other node can take the group', async () => {
    const { estimate, until, observer, status } = await withDatabase();
    for (const node of ['node2', 'node3']) {
      const subject = { kind: 'node', node } as const;
      void observer.submit({ kind: 'set-mode', subject, mode: 'standby', by: 'me' }, 1_000);
    }
    await until(() => estimate() === undefined);
    expect(status().groups[0]).toMatchObject({ served: true, epoch: 1 });
  });

  it('follows the monitor on every node, and in the metrics', async () => {
    const { database, estimate, until, status, observer } = await withDatabase();
    const { detectionMs, shortWaitMs } = observer.driver.config.timeouts;
    const waitMs = detectionMs + shortWaitMs;
    database.recoveryMs = 9_000;
    await until(() => estimate()?.recoveryMs === 9_000);
    expect(estimate()).toMatchObject({ totalMs: waitMs + 9_000, waitMs, takeoverMs: null });
    const metrics = await createMetrics({ processMetrics: false }).text(status(), 0);
    expect(metrics).toContain('holdfast_recovery_estimate_seconds{group="g"} 9\n');
    expect(metrics).toContain(`_failover_estimate_seconds{group="g"} ${(waitMs + 9_000) / 1_000}`);
    delete database.recoveryMs;
    await until(() => estimate() === undefined);
  });

  it('counts the start once a move has measured it', async () => {
    const { estimate, until, observer, isServedIn } = await withDatabase();
    const text = () => estimateText(assertDefined(estimate(), 'an estimate'));
    expect(text()).toMatch(/with 2.0 s of crash recovery, plus the start/);
    const order = { group: 'g', expectedEpoch: 1, to: 'node2', reason: 'move', by: 'me' } as const;
    void observer.submit({ kind: 'release', ...order }, 1_000);
    await until(() => isServedIn(2) && estimate() !== undefined);
    const { totalMs = 0, waitMs = 0, takeoverMs } = estimate() ?? {};
    expect(takeoverMs).toBeGreaterThan(0);
    expect(totalMs - waitMs - 2_000).toBe(takeoverMs);
    expect(text()).toMatch(/crash recovery$/);
  });

  it('counts the lease for a group that waits for it', async () => {
    const { estimate } = await withDatabase({ waitsForLease: true });
    expect(estimate()?.waitMs).toBe(LEASE_MS);
  });
});
