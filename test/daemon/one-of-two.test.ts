/**
 * The hard case for one lease of a node: the leader takes one of two groups from a living owner. The owner applies no
 * entry, and does not hear the next owner. So only its grants can tell it. A short storm does not find this flaw.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { INTERCONNECTS } from '../tools/simulation/cluster.ts';
import { groupNamed } from './a-group.ts';
import { MembershipCluster } from './membership-cluster.ts';

/** No disk tells the owner of its successor. */
function onlyAnAddress(name: string) {
  const { resources, ...group } = groupNamed(name, ['node1']);
  return { ...group, resources: resources.filter(({ type }) => type === 'floating-ip') };
}

test('an owner that learns only from its grants loses one group, and serves the other without a gap', async () => {
  const groups = ['taken', 'kept'].map(onlyAnAddress);
  const cluster = new MembershipCluster({ nodes: 3, groups, leaseMs: 6_000 });
  onTestFinished(() => cluster.end());
  const seen = () => groups.map(({ group }) => cluster.showing(group).join('+')).join(' / ');
  cluster.start();
  expect(await cluster.clock.until(() => seen() === 'node1 / node1', 60_000, 100)).toBe(true);
  cluster.leader()?.runtime.post({ kind: 'transfer', to: 'node2', timeoutMs: 2_000 });
  await cluster.clock.advance(3_000);
  expect(cluster.leader()?.name).toBe('node2');

  vi.spyOn(cluster.machine('node1').driver.replica, 'step').mockReturnValue([]);
  for (const over of INTERCONNECTS) cluster.cutPath('node3', 'node1', over, true);
  const guard = { group: 'taken', expectedEpoch: cluster.state.groups['taken']?.epoch ?? 0 };
  const release = { kind: 'release', ...guard, to: 'node3', reason: 'move', by: 'test' } as const;
  void cluster.machine('node2').runtime.submit(release, 5_000);
  const sights = new Set<string>();
  const hasArrived = () => [...sights.add(seen())].some((sight) => sight.includes('node3'));
  await cluster.clock.until(hasArrived, 120_000, 20);
  sights.delete(' / node1'); // The gap of the group that moves may lie between two looks.
  expect([...sights]).toEqual(['node1 / node1', 'node3 / node1']);
  expect(cluster.violations).toEqual([]);
});
