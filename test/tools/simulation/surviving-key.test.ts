/** A target ignores the preempts of the holder, and an old key arrives. */
import { expect, it } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { Cluster } from './cluster.ts';
import { scenarioScript } from './scenarios.ts';

it('the owner goes on, every node shows the danger, and the next owner removes the key', async () => {
  const { setting } = scenarioScript('surviving key', 1);
  const cluster = new Cluster({
    ...setting,
    groups: [{ name: 'g', paths: ['a', 'b'], target: {} }],
  });
  const owner = () => assertDefined(cluster.owner('g'), 'an owner');
  const statuses = () =>
    cluster.founders.map(({ daemon }) =>
      clusterStatus(assertDefined(daemon, 'a daemon').runtime, ''),
    );
  const failOver = async () => {
    const old = owner();
    old.powerOff();
    await cluster.clock.advance(2_000);
    old.powerOn();
    await cluster.clock.advance(3_000);
  };
  cluster.start();
  await cluster.clock.advance(2_500);
  await failOver();

  const epoch = statuses()[0]?.groups[0]?.epoch;
  cluster.lun('g').keepsOldKey();
  await cluster.clock.advance(4_000);
  for (const { verdict, groups } of statuses()) {
    const line = 'served; a fenced node can write to lun of g';
    expect([verdict, groups]).toMatchObject([{ level: 'critical', line }, [{ epoch }]]);
  }

  await failOver();
  expect(statuses().map(({ verdict }) => verdict.line)).toEqual(['served', 'served', 'served']);
  cluster.end();
  expect(cluster.violations).toEqual([]);
});
