/** Whole clusters on a virtual clock, whose machines need three seconds to reboot. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { OwnReboot } from '../../../src/operator/orders/own-reboot.ts';
import { groupNamed, volumeNamed } from '../../daemon/a-group.ts';
import { VolumeCluster } from '../../daemon/volume/volume-cluster.ts';
import { usingVolume } from '../../volume/a-volume.ts';

const NODES = ['node1', 'node2', 'node3'];
let cluster: VolumeCluster;
let rebooted: string[];
let machines: 'return' | 'stay down' | 'refuse';

const state = () => cluster.leader()?.driver.replica.state;
const modes = () => NODES.map((node) => state()?.members[node]?.mode);
const steps = () => NODES.flatMap((node) => state()?.members[node]?.reboot?.step ?? []);
const reach = async (holds: () => boolean) =>
  expect(await cluster.clock.until(holds, 60_000)).toBe(true);
const pass = (ms: number) => cluster.clock.until(() => false, ms);
const submit = (command: Command) => void cluster.machine('node2').runtime.submit(command, 5_000);
const queue = (node: string) =>
  submit({ kind: 'reboot', node, step: 'queued', bootId: '', detail: '' });

function attend(node: string): void {
  const machine = cluster.machine(node);
  const reboot = async (): Promise<void> => {
    if (machines === 'refuse') throw new Error('inhibited');
    rebooted.push(node);
    own.stop();
    machine.powerOff();
    if (machines === 'stay down') return;
    await cluster.clock.after(3_000);
    machine.powerOn();
    attend(node);
  };
  const own = new OwnReboot(machine.runtime, { bootId: String(rebooted.length), reboot });
  own.start();
}

beforeEach(async () => {
  [cluster, rebooted, machines] = [new VolumeCluster({ nodes: 3 }), [], 'return'];
  cluster.start();
  await reach(() => cluster.serving() === 'node1');
  NODES.forEach(attend);
});

afterEach(() => {
  expect(cluster.violations).toEqual([]);
  cluster.end();
});

test('nodes that are asked at once take turns, and each returns to its mode', async () => {
  submit({ kind: 'set-mode', subject: { kind: 'node', node: 'node3' }, mode: 'standby', by: 'op' });
  NODES.forEach(queue);
  await reach(() => {
    expect(steps().filter((step) => step !== 'queued').length).toBeLessThan(2);
    return rebooted.length === 3 && state() !== undefined && steps().length === 0;
  });
  expect(rebooted.toSorted()).toEqual(NODES);
  expect(modes()).toEqual(['online', 'online', 'standby']);
  expect(state()?.history.filter(({ reason }) => reason === 'failover')).toEqual([]);
});

test('a node that does not come back holds the others up, until an operator cancels', async () => {
  machines = 'stay down';
  queue('node1');
  await reach(() => rebooted.length === 1);
  queue('node3');
  await pass(4_000);
  expect(steps()).toEqual(['rebooting', 'queued']);
  submit({ kind: 'reboot', node: 'node3', step: 'cancelled', bootId: '', detail: 'by op' });
  await reach(() => steps().join() === 'rebooting');
});

test('maintenance holds a reboot up, and a standby that is set meanwhile outlasts it', async () => {
  const subject = { kind: 'node', node: 'node3' } as const;
  queue('node3');
  await reach(() => steps().join() === 'draining');
  submit({ kind: 'set-mode', subject, mode: 'maintenance', by: 'op' });
  await pass(2_500);
  expect(rebooted).toEqual([]);
  submit({ kind: 'set-mode', subject, mode: 'standby', by: 'op' });
  await reach(() => state()?.history.at(-1)?.detail === 'done');
  expect(modes()[2]).toBe('standby');
});

test('no node reboots while another voter is dead', async () => {
  cluster.machine('node3').powerOff();
  queue('node1');
  await pass(4_000);
  expect([rebooted, steps()]).toEqual([[], ['queued']]);
  cluster.machine('node3').powerOn();
  await reach(() => rebooted.length === 1);
});

test('a machine that refuses to reboot comes online again, and the history says why', async () => {
  machines = 'refuse';
  queue('node1');
  await reach(() => state()?.history.at(-1)?.detail === 'failed, inhibited');
  expect([modes()[0], steps()]).toEqual(['online', []]);
});

async function bootWithVolume(nodes: readonly string[], hasGroup = false): Promise<void> {
  const group = groupNamed('g', NODES);
  const resources = [usingVolume(), ...group.resources.slice(2)];
  const groups = hasGroup ? [{ ...group, resources }] : [];
  const volumes = [{ ...volumeNamed('shared'), nodes }];
  cluster.end();
  cluster = new VolumeCluster({ nodes: 3, leaseMs: 6_000, groups, volumes });
  cluster.start();
  await reach(() => cluster.users() === nodes.join());
  NODES.forEach(attend);
}

test('the last member of a volume waits until the rebooted one has mounted it again', async () => {
  await bootWithVolume(['node1', 'node2']);
  cluster.hanging.add('node1 check');
  queue('node1');
  await reach(() => rebooted.length === 1);
  queue('node2');
  await reach(() => steps().length === 1 && modes()[0] === 'online');
  await pass(3_000);
  expect([steps(), cluster.users()]).toEqual([['queued'], 'node2']);
  cluster.hanging.clear();
  await reach(() => rebooted.length === 2 && cluster.users() === 'node1,node2');
  expect(state()?.history.filter(({ event }) => event === 'volume-expelled')).toEqual([]);
});

test('a group whose volume allows no other node stops with the machine, and comes back', async () => {
  await bootWithVolume(['node1'], true);
  await reach(() => cluster.serving() === 'node1');
  queue('node1');
  await reach(() => rebooted.length === 1);
  await reach(() => cluster.serving() === 'node1');
});
