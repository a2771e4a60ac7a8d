/** A full file system is trouble of all nodes: the group stays, and its application comes back when there is room. */
import { beforeEach, expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { createMetrics } from '../../src/operator/metrics/metrics.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { healthy, type Illness } from '../tools/simulation/agents.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

/** Several times the start timeout, and enough for the failure threshold. */
const LONG_MS = 12_000;

let cluster: ScenarioCluster;

const status = () => clusterStatus(cluster.machine('node2').runtime, '1');
const group = () => assertDefined(status().groups[0], 'the group');
const exit = () => cluster.machine('node1').kernel?.kill('g/app');

function everywhere(illness: Partial<Illness>): void {
  for (const machine of cluster.machines) machine.illness = { ...healthy(), ...illness };
}

async function expectServed(owner: string, epoch: number): Promise<void> {
  const isServed = () => cluster.serving() === owner && status().groups[0]?.served === true;
  expect(await cluster.clock.until(isServed, 10_000), cluster.story()).toBe(true);
  expect(group().epoch).toBe(epoch);
}

async function expectWaiting(owner: string, epoch: number): Promise<void> {
  await cluster.clock.advance(LONG_MS);
  expect(cluster.running('g')).toEqual([]);
  expect(cluster.machine(owner).kernel?.mounts.get('g')?.isInTree).toBe(true);
  expect(group()).toMatchObject({ owner, epoch, served: false });
  expect(group().why).toContain('app: waits, because data is full: no block is free');
  expect(status().verdict.dangers).toMatchObject([
    {
      level: 'critical',
      text: `g is not served, and data is full: add or free space on ${owner}, but never delete a server's own files`,
    },
  ]);
}

beforeEach(async () => {
  const policy = { ...DEFAULT_POLICY, restarts: { count: 0, windowMs: 60_000 } };
  const groups = [{ ...groupNamed('g', ['node1']), policy }];
  cluster = new ScenarioCluster({ nodes: 3, groups, leaseMs: 6_000, trusting: true });
  startChecked(cluster);
  await expectServed('node1', 1);
});

it('every node warns with the figures, in the status and in the metrics', async () => {
  everywhere({ isFull: true });
  await cluster.clock.advance(3_000);
  expect(status().verdict.line).toBe(
    'served; data of g is degraded: FILESYSTEM_FULL: no block is free',
  );
  const metrics = createMetrics({ processMetrics: false });
  expect(await metrics.text(status(), 0)).toContain(
    'holdfast_filesystem_short_of_room{group="g",name="data",state="full"} 1',
  );
});

it('an application that exits waits, and starts here again, though it may not restart', async () => {
  everywhere({ isFull: true });
  exit();
  await expectWaiting('node1', 1);
  everywhere({});
  await expectServed('node1', 1);
});

it('with room, the same exit moves the group', async () => {
  exit();
  await expectServed('node2', 2);
});

it('an application that lives and fails its probe is left alone', async () => {
  const application = () => cluster.machine('node1').kernel?.applications.get('g/app');
  const before = application();
  everywhere({ isFull: true, lyingMonitor: { resource: 'app', says: 'ill' } });
  await cluster.clock.advance(LONG_MS);
  expect(application()).toBe(before);
  expect(before?.isAlive).toBe(true);
});

it('a new owner on which the start fails keeps the mount, and waits', async () => {
  everywhere({ isFull: true, failStart: 'app' });
  cluster.machine('node1').powerOff();
  await cluster.clock.advance(LONG_MS);
  expect(group()).toMatchObject({ owner: 'node2', epoch: 2, served: false, failures: [] });
  everywhere({});
  await expectServed('node2', 2);
});

it('an orderly stop ends the wait', async () => {
  everywhere({ isFull: true });
  exit();
  await expectWaiting('node1', 1);
  const subject = { kind: 'group', group: 'g' } as const;
  const order = { kind: 'set-mode', subject, mode: 'standby', by: 'test' } as const;
  void cluster.machine('node2').runtime.submit(order, 1_000);
  expect(await cluster.clock.until(() => group().owner === null, 1_000)).toBe(true);
  expect(group().failures).toEqual([]);
});
