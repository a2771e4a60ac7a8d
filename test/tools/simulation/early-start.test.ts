/** The start of a database during the short wait, in a whole cluster. */
import { expect, it, onTestFinished } from 'vitest';
import type { GroupDefinition } from '../../../src/cluster/definition.ts';
import { DEFAULT_POLICY } from '../../../src/cluster/policy.ts';
import { groupNamed } from '../../daemon/a-group.ts';
import { changed } from '../../owner/a-run.ts';
import { ScenarioCluster } from './scenario-cluster.ts';

/** The old owner is dark, but its kernel answers for the address. So the wait of node2 goes on. */
async function duringTheWait(policy: Partial<GroupDefinition['policy']> = {}) {
  const plain = groupNamed('g', ['node1', 'node2']);
  const resources = changed(plain.resources, 'app', { type: 'postgresql' });
  const groups = [{ ...plain, resources, policy: { ...DEFAULT_POLICY, ...policy } }];
  const cluster = new ScenarioCluster({ nodes: 3, pulse: true, leaseMs: 6_000, groups });
  onTestFinished(() => {
    cluster.end();
    expect(cluster.violations, cluster.story()).toEqual([]);
  });
  cluster.start();
  await cluster.clock.advance(2_000);
  cluster.machine('node1').stopDaemon();
  for (const over of ['ic1', 'ic2']) cluster.cut('node1', over, true);
  await cluster.clock.advance(1_000);
  const database = () => cluster.machine('node2').kernel?.applications.get('g/app');
  const answering = () => cluster.answering('g').map(({ name }) => name);
  return { cluster, database, answering };
}

it('the database runs on the next owner, and only the old one answers', async () => {
  const { cluster, database, answering } = await duringTheWait();
  expect([database()?.isRunning, answering()]).toEqual([true, ['node1']]);
  const early = database();
  cluster.machine('node1').continueDaemon();
  await cluster.clock.advance(300);
  expect([cluster.serving(), answering()]).toEqual(['node2', ['node2']]);
  expect(database()).toBe(early);
});

it('it is frozen when the next owner loses its majority', async () => {
  const { cluster, database } = await duringTheWait();
  for (const over of ['ic1', 'ic2']) cluster.cut('node2', over, true);
  await cluster.clock.advance(200);
  expect(database()).toMatchObject({ isAlive: true, isRunning: false });
});

it('with `wait-for-lease`, it does not run', async () => {
  const { database } = await duringTheWait({ waitsForLease: true });
  expect(database()).toBeUndefined();
});
