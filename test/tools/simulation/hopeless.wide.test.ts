/** What one group that can never start costs the others: log entries, lines of the history, of the status. */
import './engine.ts';
import { afterEach, describe, expect, it } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { healthy } from './agents.ts';
import { Cluster } from './cluster.ts';
import { declareRepaired } from './faults/operators.ts';
import { ScenarioCluster } from './scenario-cluster.ts';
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
  declareRepaired(leader);
  await cluster.clock.advance(5_000);
  expect(group().phase).toBe('serving');
});

describe('a group that fails everywhere for a reason that may pass', () => {
  const statusOn = (node: string) => clusterStatus(cluster.machine(node).runtime, '1');
  const tries = () => cluster.history.filter(({ event }) => event === 'assigned').length;
  const isServed = () => statusOn('node1').groups[0]?.served === true;
  const mend = () => {
    for (const machine of cluster.machines) machine.illness = healthy();
  };

  async function rest(): Promise<void> {
    cluster = new ScenarioCluster({ nodes: NODES, leaseMs: 6_000, trusting: true });
    for (const machine of cluster.machines) machine.illness.failStart = 'app';
    cluster.start();
    await cluster.clock.advance(20_000);
    expect(tries()).toBe(NODES);
  }

  it('backs off, and every node says so, with the last failure and the next try', async () => {
    await rest();
    for (const node of ['node1', 'node2', 'node3']) {
      expect(statusOn(node).verdict.dangers, node).toMatchObject([
        {
          level: 'critical',
          text: 'g failed on all 3 nodes: MOUNT_FAILED: start of app: fate says no',
          outlook: expect.stringMatching(/^next try in 1\d\.\d s$/),
          command: 'holdfast why g',
        },
      ]);
    }
    await cluster.clock.advance(80_000);
    expect(tries()).toBe(NODES + 1);
  });

  it('comes back without an operator, though the leader saw no change', async () => {
    await rest();
    mend();
    expect(await cluster.clock.until(isServed, 30_000)).toBe(true);
  });

  it('comes back before the end of its rest when a node has rebooted', async () => {
    await rest();
    await cluster.clock.advance(25_000);
    expect(tries()).toBe(NODES + 1);
    mend();
    cluster.machine('node3').powerOff();
    await cluster.clock.advance(5_000);
    cluster.machine('node3').powerOn();
    cluster.machine('node3').start();
    expect(await cluster.clock.until(isServed, 15_000)).toBe(true);
    expect(statusOn('node1').groups[0]?.owner).toBe('node3');
  });
});
