/** The owner of a group with a power fence hangs, and its BMC fails. The checkers watch each scenario. */
import { beforeEach, expect, it } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { Cluster } from './cluster.ts';
import { startChecked } from './expect-promises.ts';
import { ask } from './faults/operators.ts';
import { ill } from './faults/resources.ts';
import type { Machine } from './machine.ts';
import { scenarioScript } from './scenarios.ts';

let cluster: Cluster;
let owner: Machine;
let repairBmc: () => void;

const pass = (ms: number) => cluster.clock.advance(ms);
const group = () =>
  assertDefined(cluster.machine('node2').daemon?.driver.replica.state.groups['g'], 'the group');
/** No node sees that a board works again. */
const endOfBackoff = () => cluster.clock.until(() => group().phase === 'serving', 32_000);
const running = () =>
  cluster.machines.flatMap(({ name, kernel }) => (kernel?.holds('g') ? name : []));

beforeEach(async () => {
  cluster = new Cluster(scenarioScript('failed fences', 2).setting);
  startChecked(cluster);
  await pass(2_500);
  owner = cluster.machine('node1');
  expect([running(), cluster.checkers.power.orders]).toEqual([['node1'], 0]);
  repairBmc = ill(owner, { board: 'fails' }, { board: 'works' });
  owner.freeze();
  await pass(3_000);
  const failed = group().failures.map(({ node, code }) => `${node} ${code}`);
  expect(new Set(failed)).toEqual(
    new Set(['node2 POWER_FENCE_FAILED', 'node3 POWER_FENCE_FAILED']),
  );
  expect(group().servedEpoch).toBe(1);
});

it('the group stays down until the board works, and then its first owner is switched off', async () => {
  const hung = owner.kernel;
  repairBmc();
  await endOfBackoff();
  expect(group().phase).toBe('serving');
  expect(owner.kernel).not.toBe(hung);
});

it('a target that wakes up reports its stop, so the group needs no board', async () => {
  owner.thaw();
  await pass(5_000);
  expect(group().phase).toBe('serving');
});

it.each([true, false])(
  'a target that has rebooted is spared; it is eligible: %s',
  async (isEligible) => {
    owner.powerOff();
    owner.powerOn();
    const kernel = assertDefined(owner.kernel, 'a kernel');
    if (!isEligible) kernel.holds = () => true;
    await pass(2_000);
    repairBmc();
    await endOfBackoff();
    expect(group().phase).toBe('serving');
    expect(owner.kernel).toBe(kernel);
  },
);

it('an operator who has switched the target off says so, and the group starts', async () => {
  owner.powerOff();
  ask(cluster.machine('node2'), { kind: 'vouch', nodes: [], groups: ['g'], by: 'test' });
  await pass(5_000);
  expect(group().phase).toBe('serving');
});
