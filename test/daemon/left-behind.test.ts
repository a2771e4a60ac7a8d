/** A mount that outlasts all kills of its run, in a whole cluster on a virtual clock. */
import { expect, it, onTestFinished } from 'vitest';
import { assertDefined } from '../../src/lib/assert.ts';
import { failed } from '../../src/resources/outcome.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

it('a preflight check repeats the kill, so that the node becomes eligible again', async () => {
  const cluster = new ScenarioCluster({
    nodes: 3,
    leaseMs: 6_000,
    groups: [groupNamed('g', ['node1'])],
  });
  onTestFinished(() => cluster.end());
  cluster.start();
  const machine = cluster.machine('node1');
  const agent = assertDefined(machine.runtime.world.agents.get('filesystem'), 'agent');
  const { kill, preflight } = agent;
  let kills = 0;
  const isStuck = () => kills > 0 && kills < 5;
  machine.illness.failStart = 'app';
  agent.preflight = async (resource, context) =>
    isStuck() ? failed('DISK_MOUNTED', '') : preflight.call(agent, resource, context);
  agent.stop = async () => failed('UNMOUNT_FAILED', '');
  agent.kill = async (resource, context) => {
    kills += 1;
    return isStuck() ? failed('UNMOUNT_FAILED', '') : kill.call(agent, resource, context);
  };
  await cluster.clock.advance(30_000);
  expect(kills, cluster.story()).toBe(5);
  expect(cluster.violations).toEqual([]);
});
