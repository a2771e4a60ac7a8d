/** What is served under maintenance, and goes down with its daemon, its lease or its machine. */
import { describe, expect, it } from 'vitest';
import type { Command, Mode } from '../../src/cluster/command.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { INTERCONNECTS } from '../tools/simulation/cluster.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';

let cluster: ScenarioCluster;

async function boot(): Promise<void> {
  cluster = new ScenarioCluster({ nodes: 3 });
  startChecked(cluster);
  const isServed = (): boolean => cluster.serving() === 'node1';
  expect(await cluster.clock.until(isServed, 20_000), cluster.story()).toBe(true);
}

function submit(command: Command): void {
  void cluster.machine('node2').runtime.submit(command, 1_000);
}

describe('under maintenance', () => {
  const NAMES = ['node1', 'node2', 'node3'] as const;
  const startAnew = (name: string): void => {
    cluster.machine(name).killDaemon();
    cluster.machine(name).start();
  };
  const ENDS: readonly (readonly [string, () => void])[] = [
    ['whose daemon stops in order', () => cluster.machine('node1').runtime.post({ kind: 'leave' })],
    ['whose daemon is killed', () => startAnew('node1')],
    ['all of whose daemons are killed', () => NAMES.forEach(startAnew)],
    ['whose machine loses its power', () => cluster.machine('node1').powerOff()],
    [
      'that is cut off and loses its lease',
      () => {
        for (const over of INTERCONNECTS) cluster.cut('node1', over, true);
      },
    ],
  ];
  const SUBJECTS = [
    { kind: 'group', group: 'g' },
    { kind: 'node', node: 'node1' },
    { kind: 'cluster' },
  ] as const;

  it('the status says nothing of a group that is served', async () => {
    await boot();
    submit({ kind: 'set-mode', subject: { kind: 'cluster' }, mode: 'maintenance', by: 't' });
    await cluster.clock.advance(200);
    const whyAt = (name: string) =>
      clusterStatus(cluster.machine(name).runtime, '1').groups[0]?.why;
    expect(NAMES.map(whyAt)).toEqual(['', '', '']);
  });

  async function outageMs(
    subject: (typeof SUBJECTS)[number],
    mode: Mode,
    end: () => void,
  ): Promise<number> {
    await boot();
    submit({ kind: 'set-mode', subject, mode, by: 't' });
    await cluster.clock.advance(200);
    const beganMs = cluster.clock.now();
    end();
    const again = () =>
      (cluster.machine('node2').driver.replica.state.groups['g']?.servedEpoch ?? 0) > 1;
    expect(await cluster.clock.until(again, 20_000), cluster.story()).toBe(true);
    expect(cluster.violations).toEqual([]);
    return cluster.clock.now() - beganMs;
  }

  it.each(ENDS)('an owner %s causes no longer outage than without', async (_, end) => {
    const withoutMs = await outageMs({ kind: 'cluster' }, 'online', end);
    for (const subject of SUBJECTS) {
      cluster.end();
      expect(await outageMs(subject, 'maintenance', end), subject.kind).toBeLessThanOrEqual(
        withoutMs,
      );
    }
  });
});
