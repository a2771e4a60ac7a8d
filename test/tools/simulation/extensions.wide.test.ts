/** What happens to a group while its owner has a long lease. The checkers watch each scenario. */
import { beforeEach, expect, it, vi } from 'vitest';
import { extensionOf } from '../../../src/cluster/queries.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { AFTER_THAW_MS } from './checkers/visible.ts';
import { Cluster } from './cluster.ts';
import { startChecked } from './expect-promises.ts';
import { operatorOn } from './faults/group-verbs.ts';
import { ask } from './faults/operators.ts';
import { faultNamed } from './faults.ts';
import type { Machine } from './machine.ts';
import { play } from './run.ts';
import { scenarioScript } from './scenarios.ts';
import { EPOCH_MS } from './world.ts';

let cluster: Cluster;
let owner: Machine;
let other: Machine;

const pass = (ms: number) => cluster.clock.advance(ms);
const daemonOf = (machine: Machine) => assertDefined(machine.daemon, 'a daemon');
const state = () => daemonOf(other).driver.replica.state;
const group = () => assertDefined(state().groups['g'], 'the group');
const answering = () => cluster.answering('g').map(({ name }) => name);
const isolate = (machine: Machine) =>
  faultNamed('isolated').begin({ cluster, machine, other, group: 'g', amount: 3 });

async function disarm(forMs: number): Promise<void> {
  const expiresAtMs = EPOCH_MS + cluster.clock.now() + forMs;
  ask(other, { kind: 'disarm', forMs, expiresAtMs, by: 'test' });
  await pass(200);
  expect(extensionOf(state(), group())).toMatchObject({ purpose: 'disarm', isHeld: true });
}

async function expectFailoverWithin(ms: number): Promise<void> {
  await pass(ms);
  expect(group().epoch).toBe(2);
  expect(answering()).toHaveLength(1);
}

beforeEach(async () => {
  cluster = new Cluster(scenarioScript('silenced extensions', 2).setting);
  startChecked(cluster);
  await pass(2_500);
  [owner, other] = [cluster.machine('node1'), cluster.machine('node2')];
  expect(answering()).toEqual(['node1']);
});

it('clients notice neither restarts, nor a short crash, nor a cut under a disarm', async () => {
  expect((await play({ script: scenarioScript('unnoticed work', 1) })).violations).toEqual([]);
});

it('a new daemon that reaches the leader only through a peer keeps its group', async () => {
  expect((await play({ script: scenarioScript('relayed restart', 1) })).violations).toEqual([]);
});

it('a disarm ends by itself, also while the owner is cut off', async () => {
  await disarm(5_000);
  isolate(owner);
  await pass(4_500);
  expect(answering()).toEqual(['node1']);
  await expectFailoverWithin(800);
  expect(state().disarmed).toBeUndefined();
});

it('a shorter disarm replaces a longer one, and its end interrupts nothing', async () => {
  const beganMs = cluster.clock.now();
  await disarm(60_000);
  await disarm(1_000);
  await pass(1_500);
  expect([group().epoch, state().disarmed, extensionOf(state(), group())]).toEqual([
    1,
    undefined,
    null,
  ]);
  expect(cluster.clients[0]?.missedMs).toBeLessThan(beganMs);
});

it('a disarmed owner that dies is reported, and only `member confirm-off NODE` replaces it', async () => {
  await disarm(60_000);
  owner.powerOff();
  await pass(1_000);
  expect(state().history.at(-1)).toMatchObject({ event: 'owner-silent', node: 'node1' });
  const { verdict, groups } = clusterStatus(daemonOf(other).runtime, '1');
  expect(verdict.level).toBe('critical');
  expect(groups[0]?.why).toContain('holdfast member confirm-off node');
  ask(other, { kind: 'arm', by: 'test' });
  await pass(1_000);
  expect(group().epoch).toBe(1);
  const confirmed = operatorOn(other)?.confirmOff({ nodes: ['node1'] }, 'test');
  await expectFailoverWithin(500);
  expect((await confirmed)?.data).toEqual({ leases: ['node1'], groups: [] });
});

it('new daemons wait only for the rest of a disarm, and the cut-off owner is silent by then', async () => {
  await disarm(8_000);
  await pass(1_000);
  isolate(owner);
  await pass(4_300);
  for (const machine of cluster.machines.filter((candidate) => candidate !== owner)) {
    machine.powerOff();
    machine.powerOn();
  }
  await pass(2_300);
  expect([group().epoch, answering()]).toEqual([1, ['node1']]);
  await expectFailoverWithin(2_700);
});

it('a disarmed owner that has rebooted frees its group, and the next owner is disarmed too', async () => {
  await disarm(60_000);
  owner.powerOff();
  owner.powerOn();
  await expectFailoverWithin(3_000);
  expect(extensionOf(state(), group())).toMatchObject({ purpose: 'disarm', isHeld: true });
});

/** Its clock stalls beyond the end of its disarm. It then runs again, but reaches neither peers nor disk. */
async function pauseUnnoticed(): Promise<() => void> {
  await disarm(5_000);
  owner.freeze(true);
  const mend = assertDefined(isolate(owner), 'an end');
  for (const path of ['a', 'b']) cluster.san.path(owner.name, path).lossPerMille = 1_000;
  await expectFailoverWithin(6_000);
  owner.thaw();
  await pass(300);
  expect([answering().length, cluster.violations]).toEqual([2, []]);
  return mend;
}

/** Returns the time at which the owner handles its next heartbeat. */
async function nextHeartbeatMs(): Promise<number> {
  const heard = vi.spyOn(owner, 'heard');
  expect(await cluster.clock.until(() => heard.mock.calls.length > 0, 1_000, 1)).toBe(true);
  return cluster.clock.now();
}

it('a paused owner is excused only until 50 ms after a heartbeat has shown it the pause', async () => {
  const mend = await pauseUnnoticed();
  const thawedMs = cluster.clock.now() - 300;
  mend();
  const informedMs = await nextHeartbeatMs();
  await pass(500);
  expect(answering()).not.toContain('node1');
  expect(owner.excuse.totalMs).toBeCloseTo(informedMs + AFTER_THAW_MS - thawedMs, -1);
});

it('control: a paused owner that answers on after that heartbeat is reported', async () => {
  const mend = await pauseUnnoticed();
  assertDefined(owner.kernel, 'a kernel').answers = () => true;
  mend();
  const informedMs = await nextHeartbeatMs();
  await pass(100);
  const first = cluster.violations.splice(0).find(({ rule }) => rule === 'one answer');
  expect(first?.atMs).toBeCloseTo(informedMs + AFTER_THAW_MS, -1);
});

it.each([
  ['no old connection is left', false],
  ['an old connection is cut, and so seems to be left', true],
])('new daemons show an owner its pause only by their connections: %s', async (_, isOneCut) => {
  owner.freeze(true);
  if (isOneCut)
    faultNamed('partition').begin({ cluster, machine: other, other, group: 'g', amount: 0 });
  for (const machine of isOneCut ? [other] : [other, cluster.machine('node3')]) {
    machine.killDaemon();
    machine.start();
  }
  await pass(1_000);
  owner.thaw();
  await pass(3);
  expect(owner.driver.lease.covers(1, owner.hostNow)).toBe(isOneCut);
  await pass(AFTER_THAW_MS);
  expect(owner.isUnaware).toBe(isOneCut);
});

it('a disarmed group still moves on request', async () => {
  await disarm(60_000);
  ask(other, {
    kind: 'release',
    group: 'g',
    expectedEpoch: 1,
    to: 'node2',
    reason: 'move',
    by: 'test',
  });
  await expectFailoverWithin(300);
});

it('if no daemon comes back, the group serves until its window ends, and then fails over', async () => {
  void owner.restartDaemon(60_000);
  await pass(1_500);
  expect([owner.daemon, answering()]).toEqual([null, ['node1']]);
  await expectFailoverWithin(600);
});

it('a machine that dies during a restart is replaced at the end of the window', async () => {
  void owner.restartDaemon(60_000);
  await pass(300);
  owner.powerOff();
  await expectFailoverWithin(1_800);
});

it('an application that was stopped under maintenance stays down through a restart', async () => {
  ask(other, { kind: 'set-mode', subject: { kind: 'cluster' }, mode: 'maintenance', by: 'test' });
  await pass(100);
  owner.kernel?.kill('g/app');
  void owner.restartDaemon(300);
  await pass(1_500);
  expect([owner.life, group().epoch, extensionOf(state(), group())]).toEqual([2, 1, null]);
  expect(owner.kernel?.applications.get('g/app')?.isAlive).toBe(false);
});

it('where no daemon can come in time, a crash fails over before the lease ends', async () => {
  owner.killDaemon();
  await expectFailoverWithin(200);
});
