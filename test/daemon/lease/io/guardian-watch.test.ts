/** How long the daemon bears a guardian that does not answer. The lease is 6 s. */
import { expect, it, vi } from 'vitest';
import { GuardianWatch } from '../../../../src/daemon/lease/io/guardian-watch.ts';
import type { GuardianCondition } from '../../../../src/daemon/world.ts';
import { FreezableClock } from '../../../tools/simulation/freezable-clock.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';

function aWatch(condition: GuardianCondition, watchdogMs?: number) {
  const world = new VirtualClock();
  const beganMs = world.now();
  const daemon = new FreezableClock(world);
  const told: string[] = [];
  const watch = new GuardianWatch({
    clock: daemon,
    leaseMs: () => 6_000,
    logger: { info: vi.fn(), warn: vi.fn(), error: vi.fn() },
    post: (event) => told.push(`${'state' in event && event.state} at ${world.now() - beganMs}`),
    guardian: {
      watchdogMs,
      send: vi.fn(),
      condition: () => (told.some((line) => line.startsWith('killed')) ? 'gone' : condition),
      kill: () => told.push(`killed at ${world.now() - beganMs}`),
    },
  });
  watch.start();
  return { world, daemon, watch, told };
}

it.each([
  ['stopped', 2_000],
  ['asleep', 6_500],
  ['starved', 18_500],
] as const)('a silent guardian that is %s is killed once, after %i ms', async (condition, atMs) => {
  const { world, told } = aWatch(condition);
  await world.advance(60_000);
  expect(told).toEqual(['silent at 1500', `killed at ${atMs}`]);
});

it('a starved guardian is killed before its watchdog would reset the machine', async () => {
  const { world, told } = aWatch('starved', 10_000);
  await world.advance(60_000);
  expect(told).toEqual(['silent at 1500', 'killed at 5500']);
});

it('a guardian that is still starting is not killed, and its node is ineligible until it answers', async () => {
  const { world, watch, told } = aWatch('gone', 10_000);
  await world.advance(60_000);
  watch.heard();
  expect(told).toEqual(['silent at 1500', 'answering at 60000']);
});

it('a stall of the daemon does not count as silence of the guardian', async () => {
  const { world, daemon, watch, told } = aWatch('stopped');
  await world.advance(500);
  daemon.freeze();
  await world.advance(60_000);
  daemon.thaw();
  watch.heard();
  await world.advance(1_000);
  expect(told).toEqual([]);
});
