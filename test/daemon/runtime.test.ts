/** What the runtime does when a port fails. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';

it('a failed write of the log ends the node, with one report', async () => {
  const cluster = new ScenarioCluster({ nodes: 3 });
  onTestFinished(() => cluster.end());
  cluster.start();
  const { runtime } = cluster.machine('node3');
  vi.spyOn(runtime.world.log, 'append').mockRejectedValue(new Error('no medium'));
  expect(await cluster.clock.until(() => cluster.serving() !== null, 60_000)).toBe(true);
  expect(cluster.violations).toMatchObject([
    { rule: 'no crash', node: 'node3', words: expect.stringContaining('Error: no medium') },
  ]);
  expect(runtime.isRunning).toBe(false);
});
