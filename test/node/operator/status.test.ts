/** What a status costs the driver's loop, which answers operators between two heartbeats. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { clusterStatus } from '../../../src/node/operator/status.ts';
import { groupNamed, MemoryCluster } from '../memory-cluster.ts';

/** How often one status reads each list that has a line for every group. */
async function readsFor(groups: readonly string[]): Promise<readonly number[]> {
  const cluster = new MemoryCluster({
    nodes: 3,
    groups: groups.map((name) => groupNamed(name, ['node1'])),
  });
  onTestFinished(() => cluster.end());
  cluster.start();
  const all = (): boolean => {
    const known = Object.values(cluster.host('node1').driver.replica.state.groups);
    return known.filter(({ phase }) => phase === 'serving').length === groups.length;
  };
  expect(await cluster.clock.until(all, 60_000), cluster.log.join('\n')).toBe(true);
  const { driver, runtime } = cluster.host('node1');
  const lists = [
    vi.spyOn(driver.groups, 'states'),
    vi.spyOn(driver.fitness, 'verdicts'),
    vi.spyOn(driver.leader, 'waiting', 'get'),
  ];
  const status = clusterStatus(runtime, '1');
  expect(status.groups.map(({ local }) => local.state)).toEqual(groups.map(() => 'serving'));
  return lists.map((list) => list.mock.calls.length);
}

// The verdicts are read for the view of this node, and for the status of the groups.
it('a status reads each list equally often, however many groups there are', async () => {
  expect(await readsFor(['g'])).toEqual([1, 2, 1]);
  expect(await readsFor(['g', 'h', 'i', 'j', 'k', 'l'])).toEqual([1, 2, 1]);
});
