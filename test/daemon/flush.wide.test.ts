/** The flush before a planned stop, in a whole cluster on a virtual clock. */
import { describe, expect, it } from 'vitest';
import type { GroupDefinition } from '../../src/cluster/definition.ts';
import { policyOf } from '../../src/cluster/policy.ts';
import { leave } from '../../src/daemon/leave.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { type ActionContext, OK, type Outcome } from '../../src/resources/agent.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

const STOP_TIMEOUT_MS = 20_000;
/** A move of the simulated group takes far less. */
const QUICK_MS = 1_000;
const REFUSED: Outcome = { status: 1, code: 'SERVICE_SETUP_FAILED', detail: 'it says no' };

const SETTING = { nodes: 3, leaseMs: 6_000, comebackMs: 500, trusting: true };

type Flush = (cluster: ScenarioCluster, context: ActionContext) => Promise<Outcome>;

const hangs: Flush = () => new Promise(() => {});
const takes =
  (...roundsMs: number[]): Flush =>
  ({ clock }, { signal }) =>
    clock.after(roundsMs.shift() ?? 1, signal).then(() => OK);

/** node1 serves `g`. `calls` has each flush of its application and file system, and the stop of the application. */
async function serving(flushOfApplication: Flush, { waitsForLease = false } = {}) {
  const group = groupNamed('g', ['node1', 'node2']);
  const resources = group.resources.map((resource) => ({
    ...resource,
    stopTimeoutMs: STOP_TIMEOUT_MS,
  }));
  const groups = [{ ...group, resources, policy: { ...policyOf(group), waitsForLease } }];
  const cluster = new ScenarioCluster({ ...SETTING, groups });
  startChecked(cluster);
  const owner = cluster.machine('node1');
  const observer = cluster.machine('node3').runtime;
  const status = () => assertDefined(clusterStatus(observer, '1').groups[0], 'the group');
  const within = async (limitMs: number, holds: () => boolean) =>
    expect(await cluster.clock.until(holds, limitMs), cluster.story()).toBe(true);
  await within(30_000, () => clusterStatus(observer, '1').verdict.line === 'served');
  await within(30_000, () => status().candidates.every(({ code }) => code === null));

  const calls: string[] = [];
  const signals: AbortSignal[] = [];
  const agentOf = (type: string) => assertDefined(owner.runtime.world.agents.get(type), type);
  const application = agentOf('application');
  const stop = application.stop.bind(application);
  application.stop = (...call) => {
    calls.push('stop app');
    return stop(...call);
  };
  application.flush = (_, context) => {
    calls.push('flush app');
    signals.push(context.signal);
    return flushOfApplication(cluster, context);
  };
  agentOf('filesystem').flush = async () => {
    calls.push('flush data');
    return OK;
  };
  const order = { group: 'g', expectedEpoch: 1, to: 'node2', reason: 'move', by: 'test' } as const;
  return {
    cluster,
    owner,
    observer,
    calls,
    signals,
    status,
    within,
    move: () => void observer.submit({ kind: 'release', ...order }, 1_000),
    arrivesWithin: (limitMs: number) => within(limitMs, () => cluster.serving() === 'node2'),
    stops: () => observer.driver.replica.state.history.filter(({ event }) => event === 'stopped'),
  };
}

describe('a planned stop', () => {
  const NODE1 = { kind: 'node', node: 'node1' } as const;
  const ONE_ROUND = ['flush app', 'flush data'];

  it.each(['move', 'standby of the node', 'end of the daemon'] as const)(
    'flushes the application and then the file system first: %s',
    async (cause) => {
      const { calls, move, owner, observer, within, stops } = await serving(takes(1));
      const standby = { kind: 'set-mode', subject: NODE1, mode: 'standby', by: 'test' } as const;
      if (cause === 'move') move();
      else if (cause === 'end of the daemon') void leave(owner.runtime, null);
      else void observer.submit(standby, 1_000);
      await within(QUICK_MS, () => stops().length > 0);
      expect(calls).toEqual([...ONE_ROUND, 'stop app']);
    },
  );

  it('serves clients during a slow flush, says so, and repeats it until it is quick', async () => {
    const { cluster, calls, move, status, arrivesWithin } = await serving(takes(8_000, 10));
    move();
    await cluster.clock.advance(7_000);
    expect(cluster.serving()).toBe('node1');
    expect(status()).toMatchObject({ phase: 'releasing', served: true });
    const leader = assertDefined(cluster.leader(), 'a leader').runtime;
    expect(clusterStatus(leader, '1').groups[0]?.why).toContain('flushes its data');
    await arrivesWithin(1_000 + QUICK_MS);
    expect(calls).toEqual([...ONE_ROUND, ...ONE_ROUND, 'stop app']);
  });

  it('ends after three rounds, if clients write as fast as it flushes', async () => {
    const { calls, move, arrivesWithin } = await serving(takes(...Array(9).fill(1_000)));
    move();
    await arrivesWithin(3_000 + QUICK_MS);
    expect(calls.filter((call) => call === 'flush app')).toHaveLength(3);
  });

  it.each<[string, Flush]>([
    ['fails', async () => REFUSED],
    ['throws', () => Promise.reject(new Error('a fault in a module'))],
  ])('goes on at once if the flush %s', async (_, flush) => {
    const { calls, move, arrivesWithin, stops, status } = await serving(flush);
    move();
    await arrivesWithin(QUICK_MS);
    expect(calls).toEqual([...ONE_ROUND, 'stop app']);
    expect(stops()).toMatchObject([{ clean: true }]);
    expect(status().failures).toEqual([]);
  });

  it('goes on after the longest stop timeout if the flush hangs', async () => {
    const { cluster, move, arrivesWithin, stops, signals } = await serving(hangs);
    move();
    await cluster.clock.advance(STOP_TIMEOUT_MS - QUICK_MS);
    expect(cluster.serving()).toBe('node1');
    await arrivesWithin(2 * QUICK_MS);
    expect(signals).toMatchObject([{ aborted: true }]);
    expect(stops()).toMatchObject([{ clean: true }]);
  });

  it.each(['crashes', 'restarts'])(
    'ends in a graceful stop if the daemon %s during the flush',
    async (what) => {
      const { cluster, owner, calls, move, within, arrivesWithin, stops } = await serving(hangs);
      move();
      await within(QUICK_MS, () => calls.length > 0);
      if (what === 'restarts') void owner.restartDaemon(200);
      else owner.killDaemon();
      await cluster.clock.advance(200);
      expect(cluster.serving()).toBe('node1');
      if (what === 'crashes') owner.start();
      await arrivesWithin(5 * QUICK_MS);
      expect(stops()).toMatchObject([{ clean: true, detail: 'in order, says the owner' }]);
    },
  );

  it('does not wait for the flush of an application that dies meanwhile', async () => {
    const { owner, calls, move, within, arrivesWithin } = await serving(hangs);
    move();
    await within(QUICK_MS, () => calls.length > 0);
    owner.kernel?.kill('g/app');
    await arrivesWithin(QUICK_MS);
  });

  it('does not flush an application that fails its probe', async () => {
    const { owner, calls, move, within, status, arrivesWithin } = await serving(hangs);
    owner.illness = { ...owner.illness, lyingMonitor: { resource: 'app', says: 'ill' } };
    await within(QUICK_MS, () => owner.runtime.agents.degraded('g', 'app') !== null);
    move();
    await arrivesWithin(QUICK_MS);
    expect(calls).toEqual(['stop app']);
    expect(status().failures).toEqual([]);
  });

  it('begins at once at the end of the daemon, if the group could not stop without a majority', async () => {
    const { calls, owner, within, stops } = await serving(hangs, { waitsForLease: true });
    void leave(owner.runtime, null);
    await within(QUICK_MS, () => stops().length > 0);
    expect(calls).toEqual(['stop app']);
  });

  it('leaves a resource in maintenance alone', async () => {
    const { observer, calls, owner, within, stops } = await serving(takes(1));
    const subject = { kind: 'resource', group: 'g', resource: 'app' } as const;
    void observer.submit({ kind: 'set-mode', subject, mode: 'maintenance', by: 'test' }, 1_000);
    await within(QUICK_MS, () => owner.driver.replica.state.groups['g']?.unmanaged.length === 1);
    void leave(owner.runtime, null);
    await within(QUICK_MS, () => stops().length > 0);
    expect(calls).toEqual(['flush data', 'stop app']);
  });
});

describe('groups that start after each other', () => {
  const SLOW_MS = 15_000;

  /** node1 serves all. `db` flushes with `flush`. `calls` has the flushes of `db`, and the stop of each application. */
  async function stack(flush: Flush, { isTogether = false } = {}) {
    const groupAfter = (name: string, after: readonly string[]): GroupDefinition => {
      const group = groupNamed(name, ['node1', 'node2']);
      const stopTimeoutMs = name === 'db' ? STOP_TIMEOUT_MS : 2_000;
      const resources = group.resources.map((resource) => ({ ...resource, stopTimeoutMs }));
      const policy = { ...policyOf(group), after, with: isTogether ? after : [] };
      return { ...group, resources, policy };
    };
    const groups = [groupAfter('db', []), groupAfter('api', ['db']), groupAfter('web', ['api'])];
    const cluster = new ScenarioCluster({ ...SETTING, groups });
    startChecked(cluster);
    const { runtime } = cluster.machine('node1');
    const observer = cluster.machine('node3').runtime;
    const owners = () => [...new Set(groups.map(({ group }) => cluster.serving(group)))];
    const within = async (limitMs: number, holds: () => boolean) =>
      expect(await cluster.clock.until(holds, limitMs), cluster.story()).toBe(true);
    await within(30_000, () => clusterStatus(observer, '1').verdict.line === 'served');
    await cluster.clock.advance(10_000);
    expect(owners()).toEqual(['node1']);
    const calls: string[] = [];
    const application = assertDefined(runtime.world.agents.get('application'), 'the agent');
    const stop = application.stop.bind(application);
    application.stop = (definition, context) => {
      calls.push(`stop ${context.group}`);
      return stop(definition, context);
    };
    application.flush = async (_, context) => {
      if (context.group !== 'db') return OK;
      calls.push('flush db');
      return await flush(cluster, context);
    };
    const moveOf = (group: string) => () => {
      const expectedEpoch = runtime.driver.replica.state.groups[group]?.epoch ?? 0;
      const order = { group, expectedEpoch, to: 'node2', reason: 'move', by: 'test' } as const;
      void observer.submit({ kind: 'release', ...order }, 1_000);
    };
    const subject = { kind: 'node', node: 'node1' } as const;
    const causes = {
      standby: () =>
        void observer.submit({ kind: 'set-mode', subject, mode: 'standby', by: 'test' }, 1_000),
      'end of the daemon': () => void leave(runtime, null),
      'move of db': moveOf('db'),
      'move of web': moveOf('web'),
    };
    const haveLeft = () => owners().every((owner) => owner !== null && owner !== 'node1');
    return { cluster, calls, causes, owners, within, haveLeft };
  }

  it.each([
    ['standby', false],
    ['standby', true],
    ['end of the daemon', false],
    ['move of db', true],
  ] as const)(
    'all serve during the slowest flush, and then stop in their order: %s, `with` %s',
    async (cause, isTogether) => {
      const { cluster, calls, causes, owners, within, haveLeft } = await stack(takes(SLOW_MS), {
        isTogether,
      });
      causes[cause]();
      await cluster.clock.advance(SLOW_MS - QUICK_MS);
      expect([owners(), calls]).toEqual([['node1'], ['flush db']]);
      await within(3 * QUICK_MS, haveLeft);
      expect(calls).toEqual(['flush db', 'flush db', 'stop web', 'stop api', 'stop db']);
    },
  );

  it('wait only once for a flush that hangs', async () => {
    const { cluster, calls, causes, owners, within, haveLeft } = await stack(hangs);
    causes.standby();
    await cluster.clock.advance(STOP_TIMEOUT_MS - QUICK_MS);
    expect(owners()).toEqual(['node1']);
    await within(3 * QUICK_MS, haveLeft);
    expect(calls).toEqual(['flush db', 'stop web', 'stop api', 'stop db']);
  });

  it('do not flush for the move of another one', async () => {
    const { cluster, calls, causes, within } = await stack(hangs);
    causes['move of web']();
    await within(QUICK_MS, () => cluster.serving('web') === 'node2');
    expect(calls).toEqual(['stop web']);
  });
});
