/** Edits in place on a whole cluster, with faults in the middle of them. */
import { afterEach, expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { FEATURE_LEVEL } from '../../../src/cluster/level.ts';
import { groupOf } from '../../../src/cluster/queries.ts';
import { changesFor } from '../../../src/cluster/wanted.ts';
import { checkNextStart } from '../../../src/daemon/adapters/next-start.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { clusterStatus } from '../../../src/operator/view/status.ts';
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

it('an optional resource that cannot be stopped delays no move, and gets no second instance', async () => {
  await serve({ ...EXPORTER, needs: [] });
  await until(() => processOf('exporter')?.isRunning);
  const next = cluster.machine('node2');
  const copy = () => next.kernel?.applications.get('g/exporter');
  const order = (command: Command) => void cluster.machine('node3').runtime.submit(command, 1_000);
  owner().illness.failStop = 'exporter';
  order({ kind: 'release', group: 'g', expectedEpoch: 1, to: 'node2', reason: 'move', by: 'test' });
  const alerts = () => status().verdict.dangers.map(({ text }) => text);
  await until(() => group().epoch === 2 && status().verdict.served === 'served');
  await cluster.clock.advance(3_000);
  expect(alerts()).toContain(
    'exporter of g is failed: RESOURCE_ABANDONED: it may still run on node1',
  );
  void next.restartDaemon(300);
  await cluster.clock.advance(10_000);
  expect([group().owner, group().epoch, copy()]).toEqual(['node2', 2, undefined]);
  expect(processOf('exporter')?.isRunning).toBe(true);

  owner().kernel?.kill('g/exporter');
  order({ kind: 'order-resource', group: 'g', resource: 'exporter', verb: 'restart', by: 'test' });
  await until(() => copy()?.isRunning && status().verdict.level === 'ok');
});

it('an added resource that cannot start is reported, and a rollback ends that', async () => {
  const app = await serve();
  owner().illness.failStart = 'exporter';
  await apply([...GROUP.resources, SIDECAR]);
  await until(() => group().edit?.failure?.resource === 'exporter');
  expect(status().verdict.dangers[0]?.command).toBe('holdfast apply --rollback g');
  await apply(GROUP.resources);
  await until(() => status().verdict.level === 'ok');
  expectSameProcess(app);
});

it('a new probe that never succeeds is reported, and restarts nothing', async () => {
  const app = await serve();
  const probe = { ...APP, parameters: { ...APP.parameters, readiness: ['tcp', 'typo:1'] } };
  await apply(GROUP.resources.map((resource) => (resource === APP ? probe : resource)));
  await until(() => group().edit?.failure?.code === 'PROBE_UNPROVEN');
  await cluster.clock.advance(10_000);
  expectSameProcess(app);
});

it('a failover serves without an added resource that has never worked', async () => {
  await serve();
  for (const { illness } of cluster.machines) illness.failStart = 'exporter';
  await apply([...GROUP.resources, SIDECAR]);
  await until(() => group().edit?.failure);
  owner().killDaemon();
  await until(() => group().epoch > 1 && group().phase === 'serving' && group().edit?.failure);
  await cluster.clock.advance(10_000);
  expect([group().epoch, group().phase]).toEqual([2, 'serving']);
});

it('a changed resource that fails does not keep the application down on the next owner', async () => {
  await serve(SIDECAR);
  for (const { illness } of cluster.machines) illness.failStart = 'exporter';
  await apply([...GROUP.resources, { ...SIDECAR, parameters: { command: ['typo'] } }]);
  await until(() => group().edit?.failure);
  owner().killDaemon();
  const appOfHeir = () => cluster.owner('g')?.kernel?.applications.get('g/app');
  await until(() => group().epoch > 1 && appOfHeir()?.isRunning);
  await cluster.clock.advance(15_000);
  expect([group().epoch, appOfHeir()?.isRunning]).toEqual([2, true]);
  expect(status().groups[0]?.why).toMatch(/^EDIT_FAILED: exporter/);
  for (const { illness } of cluster.machines) illness.failStart = null;
  await apply([...GROUP.resources, SIDECAR]);
  await until(() => group().phase === 'serving' && group().edit === undefined);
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

it('the guardian freezes a removed resource that is still stopping, and the next owner lacks it', async () => {
  await serve(SIDECAR);
  owner().illness.hangStop = 'exporter';
  await apply(GROUP.resources);
  await until(() => processOf('exporter')?.isStopping);
  owner().killDaemon();
  await until(() => group().epoch > 1 && group().edit === undefined);
  expect(processOf('exporter')?.isRunning).toBe(false);
  owner().start();
  await until(() => cluster.machines.every(({ kernel }) => !kernel?.running().has('g/exporter')));
});

it.each([0, 700, 950, 1_000, 1_050, 3_000])(
  'a daemon that restarts %i ms after a changed resource has failed leaves the application alone',
  async (afterMs) => {
    const app = await serve(SIDECAR);
    owner().illness.failStart = 'exporter';
    await apply([...GROUP.resources, { ...SIDECAR, parameters: { command: ['typo'] } }]);
    await until(() => group().edit?.failure);
    for (let restarts = 0; restarts < 2; restarts += 1) {
      await cluster.clock.advance(afterMs);
      void owner().restartDaemon(300);
      await cluster.clock.advance(8_000);
      expectSameProcess(app);
    }
    owner().illness.failStart = null;
    await apply([...GROUP.resources, SIDECAR]);
    await until(() => group().edit === undefined && status().verdict.level === 'ok');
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
  expect([(await ask('app')).refusal, (await ask('ip')).refusal]).toEqual([refusal, null]);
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
