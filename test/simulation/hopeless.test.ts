/** What one group that can never start costs the others: log entries, lines of the history, of the status. */
import './engine.ts';
import { afterEach, expect, it } from 'vitest';
import { assertDefined } from '../../src/lib/assert.ts';
import { clusterStatus } from '../../src/node/operator/status.ts';
import { healthy } from './agents.ts';
import { Cluster } from './cluster.ts';
import { setMode } from './faults/operators.ts';
import { scriptOf } from './script.ts';

/** A group that is tried again and again is tried some twenty times in it. */
const WHILE_MS = 120_000;
const NODES = 3;
/** Of one try: given out, pledged, fenced, down, failed, and how long the leader took to decide. */
const ENTRIES_OF_A_TRY = 6;

let cluster: Cluster;
afterEach(() => cluster.end());

it('a group that cannot start is tried once on each node, and again when it is mended', async () => {
  const { setting } = scriptOf({ seed: 8, nodes: NODES, groups: 1, faults: [] });
  cluster = new Cluster(setting);
  for (const machine of cluster.machines) {
    machine.illness = { ...healthy(), failStart: 'app', failCode: 'USER_UNKNOWN' };
  }
  cluster.start();
  await cluster.clock.advance(WHILE_MS);
  const leader = assertDefined(cluster.leader(), 'a leader');
  const { driver } = assertDefined(leader.daemon, 'its daemon');
  const group = () => assertDefined(driver.replica.state.groups['g'], 'the group');
  expect(
    group()
      .failures.map(({ node }) => node)
      .toSorted(),
  ).toEqual(['node1', 'node2', 'node3']);
  const others = cluster.history.filter((line) => line.group !== 'g').length;
  expect(driver.raft.commitIndex).toBeLessThanOrEqual(others + 10 + NODES * ENTRIES_OF_A_TRY);
  for (const { name, daemon } of cluster.machines) {
    if (daemon === null) continue; // a spare
    const seen = clusterStatus(daemon.runtime, '1');
    expect(seen.groups[0]?.why, name).toMatch(/^GIVEN_UP: failed with USER_UNKNOWN on node/);
  }

  for (const machine of cluster.machines) machine.illness = healthy();
  setMode(leader, { kind: 'group', group: 'g' }, 'online');
  await cluster.clock.advance(5_000);
  expect(group().phase).toBe('serving');
});
