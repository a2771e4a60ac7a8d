/** The owner's daemon does not run when its lease ends, in a whole cluster on a virtual clock. */
import { expect, it, onTestFinished } from 'vitest';
import { LONGEST_LAPSE_MS } from '../../src/daemon/owner/lapse-rule.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { INTERCONNECTS } from '../tools/simulation/cluster.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';

async function aCluster() {
  const cluster = new ScenarioCluster({
    nodes: 3,
    leaseMs: 1_200,
    comebackMs: 100,
    trusting: true,
  });
  onTestFinished(() => cluster.end());
  cluster.start();
  const pass = (ms: number) => cluster.clock.advance(ms);
  await pass(4_000);
  const owner = cluster.machine('node1');
  const app = assertDefined(owner.kernel?.applications.get('g/app'), 'the application');
  const blackout = () => {
    for (const { name } of cluster.machines)
      for (const over of INTERCONNECTS) cluster.cut(name, over, true);
  };
  return { cluster, owner, app, pass, blackout };
}

type Stage = Awaited<ReturnType<typeof aCluster>>;

const OUTAGES: Record<string, (stage: Stage) => Promise<void>> = {
  async hangs({ owner, pass, blackout }) {
    blackout();
    owner.stopDaemon();
    await pass(3_000);
    owner.continueDaemon();
  },
  async 'hangs, and is replaced'({ owner, pass, blackout }) {
    blackout();
    owner.stopDaemon();
    await pass(3_000);
    owner.killDaemon();
    await pass(500);
    owner.start();
  },
  async 'crashes twice after the lapse'({ owner, pass, blackout }) {
    blackout();
    for (const _ of [1, 2]) {
      await pass(2_000);
      owner.killDaemon();
      await pass(500);
      owner.start();
    }
  },
  async 'restarts after the lapse'({ owner, pass, blackout }) {
    blackout();
    await pass(3_000);
    const { life } = owner;
    void owner.restartDaemon(500);
    await pass(4_000);
    expect(owner.life).toBe(life + 1);
  },
  async 'starts after the long lease of its restart'({ owner, pass, blackout }) {
    void owner.restartDaemon(5_000);
    while (owner.daemon !== null) await pass(20);
    blackout();
    await pass(6_000);
  },
};

it.each(Object.entries(OUTAGES))('a blackout kills nothing if the daemon %s', async (_, strike) => {
  const stage = await aCluster();
  const { cluster, app, pass } = stage;
  await strike(stage);
  await pass(2_000);
  expect([app.isAlive, app.isRunning, cluster.showing()], cluster.story()).toEqual([
    true,
    false,
    [],
  ]);
  cluster.healAll();
  await pass(4_000);
  expect([app.isRunning, cluster.serving()], cluster.story()).toEqual([true, 'node1']);
  expect(cluster.violations).toEqual([]);
});

it('with a majority, the group moves, and the next daemon kills what is frozen', async () => {
  const { cluster, owner, app, pass } = await aCluster();
  owner.killDaemon();
  await pass(3_000);
  expect([app.isAlive, cluster.serving()]).toEqual([true, expect.stringMatching(/node[23]/)]);
  owner.start();
  await pass(2_000);
  expect([app.isAlive, owner.kernel?.holds('g'), cluster.violations]).toEqual([false, false, []]);
});

it('a group for which no daemon comes is killed after ten minutes', async () => {
  const { cluster, owner, app, pass } = await aCluster();
  for (const name of ['node2', 'node3']) cluster.machine(name).powerOff();
  owner.killDaemon();
  await pass(LONGEST_LAPSE_MS);
  expect(app.isAlive).toBe(true);
  await pass(2_000);
  expect([app.isAlive, cluster.violations]).toEqual([false, []]);
});
