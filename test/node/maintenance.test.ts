/** What is served under maintenance, and goes down with its daemon, its lease or its machine. */
import { afterEach, describe, expect, it } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import { clusterStatus } from '../../src/node/operator/status.ts';
import { INTERCONNECTS, MemoryCluster } from './memory-cluster.ts';

let cluster: MemoryCluster;

async function boot(): Promise<void> {
  cluster = new MemoryCluster({ nodes: 3 });
  cluster.start();
  const isServed = (): boolean => cluster.serving() === 'node1';
  expect(await cluster.clock.until(isServed, 20_000), story()).toBe(true);
}

async function nobodyServes(): Promise<void> {
  const shown = (): number =>
    cluster.stage.owners('g/app').length + cluster.stage.owners('g/ip').length;
  expect(await cluster.clock.until(() => shown() === 0, 20_000), story()).toBe(true);
}

function story(): string {
  return [...cluster.crashes, ...cluster.log.slice(-60)].join('\n');
}

function submit(command: Command): void {
  void cluster.host('node2').runtime.submit(command, 1_000);
}

afterEach(() => {
  expect(cluster.crashes).toEqual([]);
  cluster.end();
});

describe('under maintenance', () => {
  const NAMES = ['node1', 'node2', 'node3'] as const;
  const startAnew = (name: string): void => {
    cluster.host(name).killDaemon();
    cluster.host(name).start();
  };
  const ENDS: readonly (readonly [string, () => Promise<unknown>])[] = [
    [
      'whose daemon is started anew in order',
      async () => {
        cluster.host('node1').runtime.post({ kind: 'leave' });
        await nobodyServes();
        startAnew('node1');
      },
    ],
    ['whose daemon is killed', async () => startAnew('node1')],
    ['all of whose daemons are killed', async () => NAMES.forEach(startAnew)],
    [
      'whose machine has no power for a minute',
      async () => {
        cluster.host('node1').powerOff();
        await cluster.clock.advance(60_000);
        cluster.host('node1').powerOn();
      },
    ],
    [
      'that is cut off until its lease is lost',
      async () => {
        for (const over of INTERCONNECTS) cluster.cut('node1', over, true);
        await nobodyServes();
        await cluster.clock.advance(5_000);
        for (const over of INTERCONNECTS) cluster.cut('node1', over, false);
      },
    ],
  ];
  const SUBJECTS = [
    { kind: 'group', group: 'g' },
    { kind: 'node', node: 'node1' },
    { kind: 'cluster' },
  ] as const;
  const cases = ENDS.flatMap(([what, end]) =>
    SUBJECTS.map((subject) => [subject.kind, what, subject, end] as const),
  );

  it('the status says of a group that is down who may start it, and nothing of one that is served', async () => {
    await boot();
    submit({ kind: 'set-mode', subject: { kind: 'cluster' }, mode: 'maintenance', by: 't' });
    await cluster.clock.advance(200);
    const whyAt = (name: string) => {
      return clusterStatus(cluster.host(name).runtime, '1').groups[0]?.why ?? '';
    };
    expect(NAMES.map(whyAt)).toEqual(['', '', '']);
    cluster.host('node1').powerOff();
    const isTold = () =>
      ['node2', 'node3'].every((name) => whyAt(name).includes('only node1 may run g'));
    expect(await cluster.clock.until(isTold, 5_000), whyAt('node2')).toBe(true);
  });

  it.each(cases)('of the %s, an owner %s starts the group again', async (_, __, subject, end) => {
    await boot();
    submit({ kind: 'set-mode', subject, mode: 'maintenance', by: 't' });
    await cluster.clock.advance(200);
    await end();
    const state = () => cluster.host('node1').driver.replica.state;
    const again = () => cluster.serving() === 'node1' && (state().groups['g']?.epoch ?? 0) > 1;
    expect(await cluster.clock.until(again, 20_000), story()).toBe(true);
    const owners = state().history.flatMap(({ event, node }) =>
      event === 'assigned' ? [node] : [],
    );
    expect(new Set(owners)).toEqual(new Set(['node1']));
    expect(cluster.stage.violations).toEqual([]);
  });
});
