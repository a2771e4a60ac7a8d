/**
 * An agent needs 8 s to stop, and its kill is that same stop, as with an OCF agent. It has no disk, and shares its
 * machine with another group. The whole cluster runs on a virtual clock.
 */
import { beforeEach, expect, it } from 'vitest';
import { REPAIR_LIMIT } from '../../src/cluster/state.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { whyGroup } from '../../src/operator/explain/why.ts';
import { createMetrics } from '../../src/operator/metrics/metrics.ts';
import { notificationOf } from '../../src/operator/notify/notification.ts';
import { observe } from '../../src/operator/status/observe.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { NOT_RUNNING, OK, type ResourceAgent } from '../../src/resources/agent.ts';
import { failed } from '../../src/resources/outcome.ts';
import { QUORATE } from '../operator/server/fake-daemon.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

const POOL = {
  name: 'pool',
  type: 'application',
  needs: [],
  parameters: {},
  startTimeoutMs: 9_000,
  stopTimeoutMs: 12_000,
  monitorIntervalMs: 5_000,
  monitorTimeoutMs: 5_000,
};

let cluster: ScenarioCluster;
let did: string[];
let stopFails: boolean;

function poolAgent(node: string): Pick<ResourceAgent, 'start' | 'stop' | 'kill' | 'monitor'> {
  let runs = false;
  const ending =
    (verb: string): ResourceAgent['stop'] =>
    async (_, { signal }) => {
      await cluster.clock.after(stopFails ? 100 : 8_000, signal);
      if (stopFails) return failed('OCF_FAILED', 'the pool is busy');
      runs = false;
      did.push(`${verb} on ${node}`);
      return OK;
    };
  return {
    stop: ending('stop'),
    kill: ending('kill'),
    monitor: async () => (runs ? OK : NOT_RUNNING),
    start: async () => {
      runs = true;
      did.push(`start on ${node}`);
      return OK;
    },
  };
}

const observer = () => cluster.machine('node3').runtime;
const status = () => clusterStatus(observer(), '1');
const pool = () => status().groups.find(({ group }) => group === 'pool');
const history = () => observer().driver.replica.state.history;
const why = () => JSON.stringify(whyGroup(status(), history(), 'pool'));

async function until(holds: () => boolean): Promise<void> {
  for (let round = 0; round < 100 && !holds(); round += 1) await cluster.clock.advance(500);
  expect(holds(), cluster.story()).toBe(true);
}

function breaks(): void {
  const what = { resource: 'pool', code: 'OCF_FAILED', detail: 'one of two legs' };
  const epoch = pool()?.epoch ?? 0;
  cluster.machine('node1').runtime.post({ kind: 'broken', group: 'pool', epoch, ...what });
}

function move(): void {
  const order = { kind: 'release', to: 'node2', reason: 'move', by: 'test' } as const;
  void observer().submit({ ...order, group: 'pool', expectedEpoch: pool()?.epoch ?? 0 }, 1_000);
}

beforeEach(async () => {
  const groups = [
    groupNamed('g', ['node1']),
    { group: 'pool', preferred: ['node1'], resources: [POOL] },
  ];
  cluster = new ScenarioCluster({ nodes: 3, leaseMs: 6_000, groups });
  did = [];
  stopFails = false;
  startChecked(cluster);
  for (const { name, runtime } of cluster.machines) {
    const agent = assertDefined(runtime.world.agents.get('application'), 'agent');
    const own = poolAgent(name);
    for (const verb of ['start', 'stop', 'kill', 'monitor'] as const) {
      const usual = agent[verb].bind(agent);
      agent[verb] = (resource, context) =>
        (resource.name === 'pool' ? own[verb] : usual)(resource, context);
    }
  }
  await until(() => pool()?.served === true && cluster.serving() === 'node1');
});

function expectNoHarmToTheOtherGroup(): void {
  const assigned = history().filter(({ event, group }) => event === 'assigned' && group === 'g');
  expect([cluster.serving(), assigned.length], cluster.story()).toEqual(['node1', 1]);
}

it('stops and starts in place, and every node can say why', async () => {
  const metrics = createMetrics({ processMetrics: false });
  const { logger } = observer().world;
  cluster.watched = (node, news) => {
    if (node !== 'node3' || news.kind !== 'applied') return;
    // The virtual clock lies before the start of this process.
    const history = news.history.map((entry) => ({ ...entry, atMs: Infinity }));
    observe({ ...news, history }, metrics, logger);
  };
  breaks();
  await until(() => pool()?.served === false);
  await until(() => pool()?.served === true);
  expect(did).toEqual(['start on node1', 'stop on node1', 'start on node1']);
  expectNoHarmToTheOtherGroup();

  const words = 'node1 began to restart pool (OCF_FAILED: one of two legs)';
  expect(why()).toContain(words);
  const line = assertDefined(
    history().findLast(({ event }) => event === 'repair'),
    'a line',
  );
  expect(notificationOf(line, { cluster: 'c', from: 'node3' })).toMatchObject({
    severity: 'warning',
    text: expect.stringContaining(words),
  });
  expect(await metrics.text(QUORATE, 0)).toContain(
    'holdfast_repairs_total{group="pool",action="restart"} 1',
  );
});

it('many repairs push no other line out of the history', async () => {
  const before = history();
  const guard = { group: 'pool', expectedEpoch: pool()?.epoch ?? 0, node: 'node1' };
  const repair = { kind: 'repair', resource: 'pool', action: 'restart', code: 'X' } as const;
  for (let at = 1; at <= 20; at += 1)
    void observer().submit({ ...guard, ...repair, detail: `${at}` }, 1_000);
  await until(() => history().at(-1)?.detail === 'X: 20');
  expect(history().slice(0, -REPAIR_LIMIT)).toEqual(before);
});

it('gets its full time after a lost lease, and the machine is not reset', async () => {
  const { runtime } = cluster.machine('node1');
  runtime.post({ kind: 'torn-down', group: 'pool', epoch: pool()?.epoch ?? 0 });
  await until(() => did.includes('kill on node1'));
  expectNoHarmToTheOtherGroup();
});

it('a stop that keeps failing blocks a move beyond the stop budget, until the cause is gone', async () => {
  stopFails = true;
  move();
  await cluster.clock.advance(45_000);
  for (const { runtime } of cluster.machines) {
    expect(clusterStatus(runtime, '1').groups.find(({ group }) => group === 'pool')?.why).toBe(
      'STOP_BLOCKED: node1 cannot stop pool, so no other node may start it',
    );
  }
  stopFails = false;
  await until(() => pool()?.served === true);
  expect(did).toEqual(['start on node1', 'kill on node1', 'start on node2']);
  expectNoHarmToTheOtherGroup();
});

it('a daemon that ends with a blocked group resets its machine, after the other group has stopped', async () => {
  stopFails = true;
  breaks();
  await until(() => why().includes('STOP_BLOCKED'));
  const machine = cluster.machine('node1');
  const runningAtResets: (string | null)[] = [];
  machine.selfFence = () => void runningAtResets.push(cluster.serving());
  machine.runtime.post({ kind: 'leave' });
  await until(() => runningAtResets.length > 0);
  expect(runningAtResets).toEqual([null]);
});
