/** The status of a group that `only` or `never` leaves one node. */
import { expect, it, onTestFinished } from 'vitest';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

it.each([
  [{ only: ['node1'] }, true],
  [{ never: ['node2', 'node3'] }, true],
  [{ only: ['node1', 'node2'] }, undefined],
])('a healthy group with %j is no danger', async (rule, pinned) => {
  const groups = [{ ...groupNamed('g', ['node1']), policy: { ...DEFAULT_POLICY, ...rule } }];
  const cluster = new ScenarioCluster({ nodes: 3, leaseMs: 6_000, groups });
  onTestFinished(() => cluster.end());
  cluster.start();
  await cluster.clock.advance(10_000);
  const status = clusterStatus(cluster.machine('node3').runtime, '1');
  expect([status.verdict.line, status.groups[0]?.pinned]).toEqual(['served', pinned]);
});
