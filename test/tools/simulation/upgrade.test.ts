/** All nodes of an old release are stopped, and all but a dead one start with this release. */
import { expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { FEATURE_LEVEL, MINIMUM_LEVEL } from '../../../src/cluster/level.ts';
import { assign } from '../../cluster/a-cluster.ts';
import { replayed } from '../../daemon/trace/a-trace.ts';
import { startChecked } from './expect-promises.ts';
import { logOf } from './older-founding.ts';
import { ScenarioCluster } from './scenario-cluster.ts';

const DEAD = 'node5';

/** The dead member was the last to serve the group. */
function storedAt(level: number, cluster: ScenarioCluster): readonly Command[] {
  const { clusterId, members, groups } = cluster.configOf('node1');
  return [
    { kind: 'create-cluster', clusterId, firstEpoch: 1 },
    ...members.map((member): Command => ({ kind: 'admit-member', member, invitation: null })),
    { kind: 'set-level', level },
    ...groups.map(
      (definition): Command => ({
        kind: 'define-group',
        definition,
        expectedRevision: 0,
        by: 'op',
      }),
    ),
    assign('g', 0, DEAD),
    { kind: 'serving', group: 'g', expectedEpoch: 1, node: DEAD, timings: [] },
  ];
}

it.each([1, 2])(
  'a cluster at level %i with one dead member is upgraded, and then fails over',
  async (level) => {
    const cluster = new ScenarioCluster({ nodes: 5, trusting: true });
    const until = async (holds: () => boolean) =>
      expect(await cluster.clock.until(holds, 30_000), cluster.story()).toBe(true);
    const stored = storedAt(level, cluster);
    for (const machine of cluster.machines) machine.log = machine.log.copy(logOf(stored));
    const survivor = cluster.machine('node4');
    const applied: string[] = [];
    cluster.watched = (node, news) => {
      if (node !== survivor.name || news.kind !== 'applied' || news.index <= stored.length) return;
      const { envelope, outcome, after } = news;
      applied.push(`${envelope.command.kind} ${outcome.ok ? `at ${after.level}` : outcome.code}`);
    };
    const state = () => survivor.driver.replica.state;
    startChecked(cluster);
    cluster.machine(DEAD).powerOff();

    await until(() => cluster.serving() === 'node1' && state().groups['g']?.phase === 'serving');
    expect(applied[0]).toBe(`set-level at ${MINIMUM_LEVEL}`);
    expect(survivor.log.restored().snapshot?.meta.index).toBeGreaterThan(stored.length);

    await cluster.clock.advance(1_000);
    cluster.machine('node1').powerOff();
    await until(() => ![null, 'node1'].includes(cluster.serving()));
    expect(applied.filter((line) => !line.endsWith(`at ${MINIMUM_LEVEL}`))).toEqual([]);
    expect(state().history.findLast(({ event }) => event === 'assigned')).toMatchObject({
      reason: 'failover',
      unservedMs: expect.any(Number),
    });

    for (const node of ['node1', DEAD]) cluster.machine(node).powerOn();
    await until(() => cluster.machine(DEAD).daemon?.driver.replica.state.level === FEATURE_LEVEL);
  },
);

it('the trace of an upgrade replays, although the history from which the outages are taken is masked', async () => {
  const cluster = new ScenarioCluster({ nodes: 5, compactEvery: 3 });
  const lines: string[] = [];
  cluster.score.trace = (line) => lines.push(line);
  const stored = storedAt(MINIMUM_LEVEL, cluster);
  for (const machine of cluster.machines) machine.log = machine.log.copy(logOf(stored));
  cluster.start();
  cluster.machine(DEAD).powerOff();
  expect(await cluster.clock.until(() => cluster.serving() === 'node1', 30_000)).toBe(true);
  const { runtime, driver } = cluster.machine('node1');
  const setModes = async () => {
    for (const mode of ['maintenance', 'online'] as const) {
      const subject = { kind: 'cluster' } as const;
      void runtime.submit({ kind: 'set-mode', subject, mode, by: 'op' }, 5_000);
      await cluster.clock.advance(200);
    }
  };
  await setModes();
  // The next daemon begins with a checkpoint, in which the text of these lines is masked.
  void cluster.machine('node2').restartDaemon(50);
  await cluster.clock.advance(1_000);
  cluster.machine(DEAD).powerOn();
  const isUpgraded = () => driver.replica.state.level === FEATURE_LEVEL;
  expect(await cluster.clock.until(isUpgraded, 30_000)).toBe(true);
  await setModes();
  cluster.end();
  expect(replayed(lines).steps).toBeGreaterThan(100);
});
