/** A unit that another program has started on the standbys, in a whole cluster on a virtual clock. */
import { describe, expect, it } from 'vitest';
import { assertDefined } from '../../src/lib/assert.ts';
import { whyGroup } from '../../src/operator/explain/why.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { OK } from '../../src/resources/agent.ts';
import { failed } from '../../src/resources/outcome.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

const STOP_MS = 6_000;
let cluster: ScenarioCluster;
/** The nodes on which the unit runs as a stray, and each stop that a node has begun. */
let strays: Set<string>;
let stops: string[];

async function boot(): Promise<void> {
  const group = groupNamed('g', ['node1']);
  const unit = { type: 'systemd', parameters: { unit: 'db.service' }, stopTimeoutMs: 10_000 };
  const resources = group.resources.map((resource) =>
    resource.name === 'app' ? { ...resource, ...unit } : resource,
  );
  cluster = new ScenarioCluster({ nodes: 3, trusting: true, groups: [{ ...group, resources }] });
  [strays, stops] = [new Set(), []];
  startChecked(cluster);
  for (const { name, runtime } of cluster.machines) {
    const agent = assertDefined(runtime.world.agents.get('systemd'), 'agent');
    const preflight = agent.preflight.bind(agent);
    agent.preflight = async (...call) =>
      strays.has(name)
        ? failed('UNIT_STRAY', 'db.service is active here')
        : await preflight(...call);
    agent.stopStray = async (_, { signal }) => {
      if (!strays.has(name)) return OK;
      stops.push(name);
      await cluster.clock.after(STOP_MS, signal);
      strays.delete(name);
      return OK;
    };
  }
  await cluster.clock.advance(3_000);
  expect(cluster.serving(), cluster.story()).toBe('node1');
}

const observer = () => cluster.machine('node3').runtime;

describe('a stray unit', () => {
  it('is named by `why`, is stopped once, and then a standby takes over', async () => {
    await boot();
    strays.add('node2').add('node3');
    await cluster.clock.advance(2_000);
    cluster.machine('node1').powerOff();
    await cluster.clock.advance(2_000);
    const { history } = observer().driver.replica.state;
    const why = whyGroup(clusterStatus(observer(), '1'), history, 'g');
    expect(JSON.stringify(why)).toContain(
      'node2 cannot take g: UNIT_STRAY (db.service is active here)',
    );
    await cluster.clock.advance(STOP_MS);
    expect(cluster.serving()).toMatch(/node[23]/);
    expect(stops.toSorted()).toEqual(['node2', 'node3']);
  });

  it.each([
    ['the cluster', { kind: 'cluster' }],
    ['the group', { kind: 'group', group: 'g' }],
    ['its node', { kind: 'node', node: 'node2' }],
    ['the resource', { kind: 'resource', group: 'g', resource: 'app' }],
  ] as const)('is left alone in a maintenance of %s', async (_, subject) => {
    await boot();
    const command = { kind: 'set-mode', subject, mode: 'maintenance', by: 'test' } as const;
    const submitted = observer().submit(command, 1_000);
    await cluster.clock.advance(1_000);
    expect(await submitted).toMatchObject({ ok: true });
    strays.add('node2');
    await cluster.clock.advance(3_000);
    expect(stops).toEqual([]);
  });

  it('is left alone by a node that is cut off, and may have missed a maintenance', async () => {
    await boot();
    for (const over of ['ic1', 'ic2']) cluster.cut('node2', over, true);
    await cluster.clock.advance(3_000);
    strays.add('node2');
    await cluster.clock.advance(3_000);
    expect(stops).toEqual([]);
  });
});

it('a standby whose disk is held ends the remnant of the file system, except in maintenance', async () => {
  await boot();
  const subject = { kind: 'node', node: 'node3' } as const;
  void observer().submit({ kind: 'set-mode', subject, mode: 'maintenance', by: 'test' }, 1_000);
  await cluster.clock.advance(1_000);
  for (const { name, runtime } of cluster.machines) {
    const agentOf = (type: string) => assertDefined(runtime.world.agents.get(type), type);
    agentOf('disk').preflight = async () =>
      stops.includes(name) ? OK : failed('DISK_MOUNTED', '');
    agentOf('filesystem').stopStray = async () => {
      stops.push(name);
      return OK;
    };
  }
  await cluster.clock.advance(5_000);
  expect(stops).toEqual(['node2']);
});
