/** An operator's view of a mirror in a whole cluster on the virtual clock. node3 has no leg. */
import { beforeEach, expect, it, vi } from 'vitest';
import { DEFAULT_TIMEOUTS } from '../../../src/cluster/timing.ts';
import { report } from '../../../src/daemon/effects.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import {
  createOperatorView,
  type OperatorViewOptions,
} from '../../../src/operator/operator-view.ts';
import { OwnReboot } from '../../../src/operator/orders/own-reboot.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { Cluster, INTERCONNECTS } from '../../tools/simulation/cluster.ts';
import { startChecked } from '../../tools/simulation/expect-promises.ts';

let cluster: Cluster;

const { leaseMs } = DEFAULT_TIMEOUTS;
const status = () => clusterStatus(cluster.machine('node3').runtime, '1');
const group = () => status().groups[0];
const mirror = () => group()?.mirrors?.[0];
const operator = () =>
  createOperatorView(cluster.machine('node3').runtime, {} as OperatorViewOptions);

/** A status is too costly to build after each event. */
async function until(holds: () => boolean): Promise<void> {
  for (const endMs = cluster.clock.now() + 60_000; !holds() && cluster.clock.now() < endMs;)
    await cluster.clock.advance(10);
  expect(holds(), cluster.score.draw(['node1', 'node2', 'node3'], 70)).toBe(true);
}

const healthy = () => until(() => status().verdict.line === 'served');

beforeEach(() => {
  cluster = new Cluster({
    seed: 1,
    clockRates: [1, 1, 1],
    groups: [{ name: 'g', paths: [], target: {}, mirror: true }],
    compactEvery: 2_000,
    leaseMs,
    pulse: true,
    defaults: true,
    thinkMs: 200,
  });
  startChecked(cluster);
});

it('a node without a leg follows the first copy, and has no alert after it', async () => {
  await until(() => typeof mirror()?.copy?.leftMs === 'number' && group()?.served === true);
  expect(status().verdict.dangers).toMatchObject([{ level: 'warning', isPlanned: true }]);
  await healthy();
  expect(mirror()?.legs.map(({ state }) => state)).toEqual(['current', 'current']);
});

it('a disarm is confirmed only when the owner writes alone', async () => {
  await healthy();
  let legs: unknown;
  void operator()
    .disarm({ forMs: 60_000 }, 'op')
    .then(() => {
      legs = mirror()?.legs.map(({ state }) => state);
    });
  await until(() => legs !== undefined);
  expect([legs, mirror()?.problem?.code]).toEqual([['current', 'stale'], 'MIRROR_SUSPENDED']);
});

it('each machine of a rolling reboot goes down only while both legs are current', async () => {
  await healthy();
  const states: unknown[] = [];
  const attend = (node: string): void => {
    const machine = cluster.machine(node);
    const reboot = async (): Promise<void> => {
      states.push(mirror()?.state);
      own.stop();
      machine.powerOff();
      await cluster.clock.after(3_000);
      machine.powerOn();
      attend(node);
    };
    const own = new OwnReboot(machine.runtime, { bootId: String(states.length), reboot });
    own.start();
  };
  for (const node of ['node1', 'node2']) {
    attend(node);
    void operator().reboot({ node }, 'op');
  }
  await until(() => states.length === 2);
  await healthy();
  expect(states).toEqual(['redundant', 'redundant']);
});

it('an owner whose `mirror-alone` overtakes the `assign` gets its lease again', async () => {
  await healthy();
  const { epoch = 0 } = group() ?? {};
  const { name } = assertDefined(cluster.mirrorUnder('g'), 'the mirror');
  const alone = report({
    kind: 'mirror-alone',
    ...name,
    node: 'node1',
    expectedEpoch: epoch,
    forgetsMark: false,
    detail: 'a race',
  });
  const cutOwner = (count: 1 | -1): void => {
    for (const other of ['node2', 'node3'])
      for (const over of INTERCONNECTS) {
        cluster.network.addCut('node1', other, over, count);
        cluster.network.addCut(other, 'node1', over, count);
      }
  };
  let hasRaced = false;
  for (const node of ['node2', 'node3']) {
    const { leader } = cluster.machine(node).driver;
    const step = leader.step.bind(leader);
    vi.spyOn(leader, 'step').mockImplementation((event, now) => {
      const effects = step(event, now);
      if (hasRaced || !effects.some(({ kind }) => kind === 'close-leases')) return effects;
      hasRaced = true;
      return [alone, ...effects];
    });
  }
  cutOwner(1);
  await until(() => hasRaced);
  cutOwner(-1);
  await cluster.clock.advance(2 * leaseMs);
  await healthy();
  expect(group()).toMatchObject({ owner: 'node1', epoch });
  expect(cluster.clients[0]?.servedMs).toBeGreaterThan(cluster.clock.now() - 1_000);
});
