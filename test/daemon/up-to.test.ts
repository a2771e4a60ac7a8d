/** `holdfast maintenance --up-to` with whole nodes: what runs, what the status says, and what outlasts trouble. */
import { beforeEach, expect, it } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { whyGroup } from '../../src/operator/explain/why.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

let cluster: ScenarioCluster;

const status = () => clusterStatus(cluster.machine('node2').runtime, '1');
const group = () => assertDefined(status().groups[0], 'the group');
const mountedOn = () =>
  cluster.machines.flatMap(({ name, kernel }) => (kernel?.mounts.get('g')?.isInTree ? name : []));
const submit = (command: Command) => void cluster.machine('node2').runtime.submit(command, 1_000);

async function until(holds: () => boolean): Promise<void> {
  expect(await cluster.clock.until(holds, 10_000), cluster.story()).toBe(true);
}

async function upToData(): Promise<void> {
  submit({ kind: 'set-up-to', group: 'g', resource: 'data', by: 'test' });
  await until(() => group().upTo?.isUp === true);
  await cluster.clock.advance(500);
}

beforeEach(async () => {
  // The order of the list differs from that of the part, whose positions the heartbeat carries.
  const { resources, ...rest } = groupNamed('g', ['node1']);
  const groups = [{ ...rest, resources: resources.toReversed() }];
  cluster = new ScenarioCluster({ nodes: 3, groups, trusting: true });
  startChecked(cluster);
  await until(() => cluster.serving() === 'node1');
  await cluster.clock.advance(500);
});

it('stops in order, mounts on the same node, and is not called served', async () => {
  await upToData();
  expect([mountedOn(), cluster.showing()]).toEqual([['node1'], []]);
  expect(cluster.history.filter(({ event }) => event === 'stopped')).toMatchObject([
    { clean: true },
  ]);
  expect(group()).toMatchObject({ served: false, mode: 'maintenance', owner: 'node1' });
  expect(group().resources.map(({ resource, state }) => `${resource} ${state}`)).toEqual([
    'app stopped',
    'ip stopped',
    'data started',
    'lun started',
  ]);
  expect(status().verdict).toMatchObject({
    level: 'warning',
    line: 'not served: g; g is in maintenance, up to data on node1',
  });
  const scenario = whyGroup(status(), cluster.history, 'g')?.sentences.map(({ text }) => text);
  expect(scenario).toContain('node1 brought it up to data, for maintenance.');
});

it('starts the whole group on that node when it is set online', async () => {
  await upToData();
  submit({ kind: 'set-mode', subject: { kind: 'group', group: 'g' }, mode: 'online', by: 'test' });
  await until(() => cluster.serving() === 'node1' && group().served);
  expect(group().upTo).toBeUndefined();
});

it('leaves it alone when the operator unmounts', async () => {
  await upToData();
  const { epoch } = group();
  cluster
    .machine('node1')
    .kernel?.mounts.get('g')
    ?.unmount(() => {});
  await cluster.clock.advance(2_000);
  expect([mountedOn(), group().epoch]).toEqual([[], epoch]);
});

it('brings up the same part elsewhere when the owner is lost', async () => {
  await upToData();
  cluster.machine('node1').powerOff();
  await until(() => group().upTo?.isUp === true && group().owner === 'node2');
  expect([mountedOn(), cluster.showing()]).toEqual([['node2'], []]);
});

it('keeps the part and its epoch across a restart of the daemon', async () => {
  await upToData();
  const { epoch } = group();
  const owner = cluster.machine('node1');
  const { incarnation } = owner.runtime.driver;
  void owner.restartDaemon(100);
  await cluster.clock.advance(4_000);
  expect(owner.runtime.driver.incarnation).not.toBe(incarnation);
  expect(group()).toMatchObject({ epoch, upTo: { isUp: true } });
  expect([mountedOn(), cluster.showing()]).toEqual([['node1'], []]);
});
