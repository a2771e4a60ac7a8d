/** A group with two applications stops in a blackout, in a whole cluster on a virtual clock. */
import { expect, it } from 'vitest';
import { assertDefined } from '../../src/lib/assert.ts';
import { INTERCONNECTS } from '../tools/simulation/cluster.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

/** `web` needs `app`, and takes a second to stop. The lease has lapsed long ago. */
async function frozenOwner() {
  const group = groupNamed('g', ['node1']);
  const web = { ...assertDefined(group.resources.at(-1), 'app'), name: 'web', needs: ['app'] };
  const groups = [{ ...group, resources: [...group.resources, web] }];
  const cluster = new ScenarioCluster({ nodes: 3, leaseMs: 1_200, trusting: true, groups });
  cluster.start();
  await cluster.clock.advance(4_000);
  for (const { name } of cluster.machines)
    for (const over of INTERCONNECTS) cluster.cut(name, over, true);
  await cluster.clock.advance(4_000);
  const machine = cluster.machine('node1');
  machine.illness = { ...machine.illness, stopShare: 0.5 };
  const process = (name: string) =>
    assertDefined(machine.kernel?.applications.get(`g/${name}`), name);
  return { cluster, machine, app: process('app'), web: process('web') };
}

it('the needed application runs for the stop of the group, which P5 allows', async () => {
  const { cluster, machine, app, web } = await frozenOwner();
  expect(app.isRunning).toBe(false);
  machine.runtime.post({ kind: 'leave' });
  await cluster.clock.advance(500);
  expect([web.isStopping, app.isStopping, app.isRunning]).toEqual([true, false, true]);
  app.handle('last words', () => {});
  await cluster.clock.advance(3_000);
  expect([app.isAlive, cluster.violations]).toEqual([false, []]);
  cluster.end();
});

it('the checker reports an application that runs while only another one stops', async () => {
  const { cluster, app, web } = await frozenOwner();
  web.beginStop();
  app.thaw();
  app.handle('too late', () => {});
  cluster.end();
  expect(JSON.stringify(cluster.violations)).toContain('no action after its lease');
});
