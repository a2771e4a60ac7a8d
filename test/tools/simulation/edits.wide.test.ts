/** Edits in place on a whole cluster, with faults in the middle of them. */
import { afterEach, expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { FEATURE_LEVEL } from '../../../src/cluster/level.ts';
import { groupOf } from '../../../src/cluster/queries.ts';
import { changesFor } from '../../../src/cluster/wanted/wanted.ts';
import { checkNextStart } from '../../../src/daemon/questions/next-start.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { groupNamed } from '../../daemon/a-group.ts';
import { expectGuaranteesKept, startChecked } from './expect-promises.ts';
import { ScenarioCluster } from './scenario-cluster.ts';
import { scenarioScript } from './scenarios.ts';

const GROUP = groupNamed('g', ['node1']);
const APP = assertDefined(
  GROUP.resources.find(({ name }) => name === 'app'),
  'app',
);
const SIDECAR = { ...APP, name: 'exporter', needs: ['app'] };
const EXPORTER = { ...SIDECAR, critical: false } as const;

let cluster: ScenarioCluster;
afterEach(() => cluster?.end());

const owner = () => cluster.machine('node1');
const state = () => cluster.machine('node3').driver.replica.state;
const group = () => assertDefined(groupOf(state(), 'g') ?? undefined, 'g');
const processOf = (name: string) => owner().kernel?.applications.get(`g/${name}`);
const status = () => clusterStatus(cluster.machine('node3').runtime, 'simulated');

async function until(holds: () => unknown): Promise<void> {
  expect(await cluster.clock.until(() => Boolean(holds()), 30_000), cluster.story()).toBe(true);
}

async function serve(...extras: readonly ResourceDefinition[]) {
  const groups = [{ ...GROUP, resources: [...GROUP.resources, ...extras] }];
  cluster = new ScenarioCluster({
    nodes: 3,
    groups,
    leaseMs: 1_200,
    comebackMs: 100,
    trusting: true,
  });
  startChecked(cluster);
  await until(
    () =>
      cluster.serving() === 'node1' &&
      state().level === FEATURE_LEVEL &&
      status().verdict.level === 'ok',
  );
  return processOf('app');
}

async function apply(resources: readonly ResourceDefinition[]): Promise<void> {
  const { revision } = group();
  const wanted = { groups: [{ ...GROUP, resources }], gone: [], capacities: {}, prune: false };
  for (const { command } of changesFor(state(), wanted, 'test'))
    void cluster.machine('node3').runtime.submit(command, 1_000);
  await until(() => group().revision > revision);
}

function expectSameProcess(app: unknown): void {
  expect([processOf('app') === app, processOf('app')?.isRunning, group().epoch]).toEqual([
    true,
    true,
    1,
  ]);
}

it('an exporter comes, fails with an alert, returns and goes, and the application keeps its process', async () => {
  const app = await serve();
  await apply([...GROUP.resources, EXPORTER]);
  await until(() => group().edit === undefined && processOf('exporter')?.isRunning);
  owner().illness.failStart = 'exporter';
  owner().kernel?.kill('g/exporter');
  await until(() => /^served; exporter of g is failed/.test(status().verdict.line));
  owner().illness.failStart = null;
  await until(() => status().verdict.level === 'ok');
  await apply(GROUP.resources);
  await until(() => group().edit === undefined);
  expect(processOf('exporter')?.isAlive).toBe(false);
  expectSameProcess(app);
});

const alerts = () => status().verdict.dangers.map(({ text }) => text);
const order = (command: Command) => void cluster.machine('node3').runtime.submit(command, 1_000);
const isRolledBack = () => group().failedEdit?.isRolledBack && group().edit === undefined;

it('an optional resource that cannot be stopped delays no move, and an alert names its node', async () => {
  await serve({ ...EXPORTER, needs: [] });
  await cluster.clock.advance(3_000);
  owner().illness.failStop = 'exporter';
  order({ kind: 'release', group: 'g', expectedEpoch: 1, to: 'node2', reason: 'move', by: 'test' });
  await until(() => cluster.machine('node2').kernel?.applications.get('g/exporter')?.isRunning);
  await until(
    () => alerts().join() === 'exporter of g has not stopped, and may still run on node1',
  );
  expect(status().groups[0]?.candidates).toContainEqual(
    expect.objectContaining({ node: 'node1', code: null }),
  );
  owner().kernel?.kill('g/exporter');
  await until(() => status().verdict.level === 'ok');
});

it('it can be removed too, and the alert lasts until it is gone', async () => {
  const app = await serve(EXPORTER);
  await until(() => processOf('exporter')?.isRunning);
  owner().illness.failStop = 'exporter';
  await apply(GROUP.resources);
  await until(() => group().edit === undefined && /may still run on node1/.test(alerts().join()));
  owner().kernel?.kill('g/exporter');
  await until(() => status().verdict.level === 'ok');
  expectSameProcess(app);
});

it('an added resource that cannot start is rolled back, and the application keeps its process', async () => {
  const app = await serve();
  owner().illness.failStart = 'exporter';
  await apply([...GROUP.resources, SIDECAR]);
  await until(() => isRolledBack() && status().verdict.level === 'ok');
  expect([group().failedEdit?.failure?.resource, group().definition.resources]).toEqual([
    'exporter',
    GROUP.resources,
  ]);
  expectSameProcess(app);
});

it('a new probe that never succeeds is rolled back, and restarts nothing', async () => {
  const app = await serve();
  const probe = { ...APP, parameters: { ...APP.parameters, readiness: ['tcp', 'typo:1'] } };
  await apply(GROUP.resources.map((resource) => (resource === APP ? probe : resource)));
  await until(isRolledBack);
  expect(group().failedEdit?.failure?.code).toBe('PROBE_UNPROVEN');
  await cluster.clock.advance(10_000);
  expectSameProcess(app);
});

it('a failover during an edit starts the definition that has served', async () => {
  await serve();
  for (const { illness } of cluster.machines) illness.hangStart = 'exporter';
  await apply([...GROUP.resources, SIDECAR]);
  owner().killDaemon();
  await until(() => isRolledBack() && group().phase === 'serving');
  expect(group()).toMatchObject({
    epoch: 2,
    failedEdit: { failure: null },
    definition: { resources: GROUP.resources },
  });
});

it('a daemon that dies while a failed exporter waits for the disk leaves the application alone', async () => {
  const app = await serve(EXPORTER);
  const mounts = owner().runtime.world.agents.get('filesystem');
  let isSyncing = false;
  const flush = () => {
    isSyncing = true;
    return new Promise(() => {});
  };
  Object.assign(assertDefined(mounts, 'the agent'), { flush });
  owner().kernel?.kill('g/exporter');
  await until(() => isSyncing);
  owner().killDaemon();
  await cluster.clock.advance(50);
  owner().start();
  await cluster.clock.advance(5_000);
  expectSameProcess(app);
});

it('the next daemon completes a removal that its predecessor has begun', async () => {
  const app = await serve(SIDECAR);
  owner().illness.hangStop = 'exporter';
  await apply(GROUP.resources);
  await until(() => processOf('exporter')?.isStopping);
  owner().illness.hangStop = null;
  owner().killDaemon();
  await cluster.clock.advance(50);
  owner().start();
  await until(() => group().edit === undefined);
  expect(processOf('exporter')?.isAlive).toBe(false);
  expectSameProcess(app);
});

it('the next daemon adopts a group whose optional resource is down, and starts that', async () => {
  const app = await serve(EXPORTER);
  owner().illness.failStart = 'exporter';
  owner().kernel?.kill('g/exporter');
  await cluster.clock.advance(2_000);
  owner().killDaemon();
  await cluster.clock.advance(50);
  owner().start();
  owner().illness.failStart = null;
  await until(() => processOf('exporter')?.isRunning);
  expectSameProcess(app);
});

it('the guardian freezes a removed resource that is still stopping, and the next owner starts it again', async () => {
  await serve(SIDECAR);
  owner().illness.hangStop = 'exporter';
  await apply(GROUP.resources);
  await until(() => processOf('exporter')?.isStopping);
  owner().killDaemon();
  await until(() => group().epoch > 1 && group().edit === undefined);
  expect(processOf('exporter')?.isRunning).toBe(false);
  owner().start();
  const hosts = () => cluster.machines.filter(({ kernel }) => kernel?.running().has('g/exporter'));
  await until(
    () =>
      hosts()
        .map(({ name }) => name)
        .join() === group().owner,
  );
});

it.each([0, 700, 950, 1_000, 1_050, 3_000])(
  'a daemon that restarts %i ms after a restarted resource has failed leaves the application alone',
  async (afterMs) => {
    const app = await serve(SIDECAR);
    owner().illness.failStart = 'exporter';
    order({
      kind: 'order-resource',
      group: 'g',
      resource: 'exporter',
      verb: 'restart',
      by: 'test',
    });
    await until(() => group().orders?.['exporter']?.failure);
    for (let restarts = 0; restarts < 2; restarts += 1) {
      await cluster.clock.advance(afterMs);
      void owner().restartDaemon(300);
      await cluster.clock.advance(8_000);
      expectSameProcess(app);
    }
    owner().illness.failStart = null;
    // Each daemon has reported the failure.
    await until(() => /^g needs repeated repairs[^;]*$/.test(alerts().join(';')));
    expectSameProcess(app);
  },
);

it.each([
  ['RESTART_UNSAFE', 'app of g would not survive a restart: a typo'],
  ['MONITOR_TIMED_OUT', null],
])('the owner answers a check of the next start that ends with %s', async (code, refusal) => {
  await serve();
  const { runtime } = owner();
  const agent = assertDefined(runtime.world.agents.get(APP.type), 'the agent');
  Object.assign(agent, { checkNextStart: async () => ({ status: 1, code, detail: 'a typo' }) });
  const ask = (resource: string) =>
    checkNextStart(runtime, { kind: 'next-start', group: 'g', resources: [resource] });
  let refusals: readonly (string | null)[] = [];
  void Promise.all(['app', 'ip'].map(ask)).then((replies) => {
    refusals = replies.map((reply) => reply.refusal);
  });
  await until(() => refusals.length > 0);
  expect(refusals).toEqual([refusal, null]);
});

it('an application that its own tools stop again and again restarts in its epoch', async () => {
  await serve();
  for (let stops = 0; stops < 5; stops += 1) {
    const stopped = processOf('app');
    stopped?.stopByHand();
    await until(() => processOf('app') !== stopped && status().verdict.level === 'ok');
  }
  expect([cluster.serving(), group().epoch]).toEqual(['node1', 1]);
  expect(JSON.stringify(cluster.history)).toContain('APPLICATION_STOPPED');
});

it('edits among faults end in the new definition', async () => {
  const { faults } = await expectGuaranteesKept(scenarioScript('edits', 1));
  expect(Object.keys(faults)).toContain('edit');
});
