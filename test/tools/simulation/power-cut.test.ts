/** All nodes go down while a group with a power fence leaves its owner. They come back together. */
import { expect, it, onTestFinished } from 'vitest';
import { Cluster } from './cluster.ts';
import { ask } from './faults/operators.ts';
import { scenarioScript } from './scenarios.ts';

it.each([
  ['powerOff', 'powerOn'],
  ['killDaemon', 'start'],
] as const)('after %s, the former owner is not switched off', async (down, up) => {
  const cluster = new Cluster(scenarioScript('failed fences', 2).setting);
  onTestFinished(() => cluster.end());
  const other = cluster.machine('node2');
  const state = () => other.daemon?.driver.replica.state;
  cluster.start();
  await cluster.clock.advance(2_500);
  const subject = { kind: 'node', node: 'node1' } as const;
  ask(other, { kind: 'set-mode', subject, mode: 'standby', by: 'test' });
  const isTold = () => state()?.members['node1']?.mode === 'standby';
  for (let ms = 0; ms < 500 && !isTold(); ms += 1) await cluster.clock.advance(1);
  expect(state()?.groups['g']?.powerDuties).toMatchObject([{ node: 'node1' }]);

  for (const machine of cluster.machines) machine[down]();
  await cluster.clock.advance(1_000);
  for (const machine of cluster.machines) machine[up]();
  await cluster.clock.advance(3_000);

  expect(state()?.groups['g']).toMatchObject({ phase: 'serving', previousOwner: 'node1' });
  expect([cluster.checkers.power.orders, cluster.violations]).toEqual([0, []]);
});
