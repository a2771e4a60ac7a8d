import { expect, it } from 'vitest';
import {
  beginChange,
  DEFAULT_TIMEOUTS,
  firstTiming,
  nextStep,
  type Timing,
} from '../../src/cluster/timing.ts';
import { longestLeaseMs, SystemdWatchdog } from '../../src/daemon/systemd-watchdog.ts';
import type { SupervisedState } from '../../src/linux/host/sd-notify.ts';
import { VirtualClock } from '../tools/simulation/virtual-clock.ts';
import { aNode } from './a-node.ts';

const WATCHDOG_MS = 3_000;

function stage(watchdogMs: number | null) {
  const clock = new VirtualClock();
  const told: SupervisedState[] = [];
  const loop = { isRunning: true, leaseMs: 6_000, summary: 'follower, no leader; serves nothing' };
  const life = new SystemdWatchdog({
    supervisor: { watchdogMs, tell: (state) => told.push(state) },
    clock,
    runtime: loop,
    summary: () => loop.summary,
    leaseMs: () => loop.leaseMs,
  });
  const signs = (): number => told.filter((state) => 'WATCHDOG' in state).length;
  return { clock, told, loop, life, signs };
}

it('comes three times in the time of the watchdog, out of the loop', async () => {
  const { clock, life, signs } = stage(WATCHDOG_MS);
  life.start();
  await clock.advance(WATCHDOG_MS * 10);
  expect(signs()).toBeGreaterThanOrEqual(30);
  expect(signs()).toBeLessThanOrEqual(31);
});

it('does not come when the loop stands still, although time goes on', async () => {
  const { clock, life, loop, signs } = stage(WATCHDOG_MS);
  life.start();
  await clock.advance(WATCHDOG_MS);
  const before = signs();
  expect(before).toBeGreaterThan(0);
  loop.isRunning = false;
  await clock.advance(WATCHDOG_MS * 10);
  expect(signs()).toBe(before);
});

it('goes on while the groups are stopped, and ends with the daemon', async () => {
  const { clock, life, told, signs } = stage(WATCHDOG_MS);
  life.start();
  life.stopping();
  expect(told).toContainEqual({ STOPPING: 1 });
  await clock.advance(WATCHDOG_MS);
  const before = signs();
  await clock.advance(WATCHDOG_MS);
  expect(signs()).toBeGreaterThan(before);
  life.stop();
  const last = signs();
  await clock.advance(WATCHDOG_MS * 10);
  expect(signs()).toBe(last);
});

it('says in one line what the node does, when that changes and not otherwise', async () => {
  const { clock, life, loop, told } = stage(null);
  life.start();
  life.ready();
  await clock.advance(20_000);
  loop.summary = 'leader, leader node1; serves ledger';
  await clock.advance(20_000);
  expect(told.filter((state) => 'STATUS' in state)).toEqual([
    { STATUS: 'follower, no leader; serves nothing' },
    { READY: 1, STATUS: 'follower, no leader; serves nothing' },
    { STATUS: 'leader, leader node1; serves ledger' },
  ]);
});

it('is given to nobody where nobody listens', async () => {
  const clock = new VirtualClock();
  const life = new SystemdWatchdog({
    supervisor: null,
    clock,
    runtime: {
      get isRunning() {
        return expect.unreachable('no sign was asked for');
      },
    },
    summary: () => '',
    leaseMs: () => 6_000,
  });
  life.start();
  life.ready();
  life.stopping();
  await clock.advance(20_000);
  life.stop();
});

it("the timeout follows the lease up and down, and never falls below the unit's", async () => {
  const { clock, life, loop, told } = stage(10_000);
  life.start();
  const timeoutsS: number[] = [];
  for (const leaseMs of [6_000, 18_000, 7_000, 300]) {
    loop.leaseMs = leaseMs;
    await clock.advance(2_000);
    const sign = told.findLast((state) => 'WATCHDOG' in state);
    timeoutsS.push((sign?.WATCHDOG_USEC ?? 0) / 1e6);
  }
  expect(timeoutsS).toEqual([10, 22, 11, 10]);
});

it('a watchdog that the unit has turned off stays off', async () => {
  const { clock, life, told } = stage(null);
  life.start();
  await clock.advance(10_000);
  expect(JSON.stringify(told)).not.toContain('WATCHDOG');
});

function leaseOf(timing: Timing | null, { remainingMs = 0, isExtended = false } = {}) {
  const node = aNode({ lease: { isExtended, remainingMs: () => remainingMs } });
  const replica = { ...node.replica, state: { ...node.replica.state, timing } };
  return longestLeaseMs({ ...node, replica }, 0);
}

it('a shorter lease counts only when the last long one is over', () => {
  const first = beginChange(firstTiming({ detectionMs: 100, leaseMs: 18_000 }), DEFAULT_TIMEOUTS);
  const second = nextStep(first);
  const third = second && nextStep(second);
  expect([first, second, third].map((timing) => leaseOf(timing))).toEqual([18_000, 18_000, 6_000]);
});

it('a long grant counts before the replica knows of it, but an extension does not', () => {
  const timing = firstTiming(DEFAULT_TIMEOUTS);
  expect(leaseOf(timing, { remainingMs: 17_000 })).toBe(17_000);
  expect(leaseOf(timing, { remainingMs: 3_600_000, isExtended: true })).toBe(6_000);
});
