/** The guardian's deadlines for volumes, on a virtual clock, and their way to the next guardian. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Guardian } from '../../src/guardian/guardian.ts';
import { inheritGroups, offerGroups } from '../../src/guardian/succession.ts';
import { VolumeGuard } from '../../src/guardian/volume-guard.ts';
import { monotonicClock } from '../../src/system/clock.ts';

function aGuard() {
  const alarm = (delayMs: number, ring: () => void) => {
    const timer = setTimeout(ring, delayMs);
    return () => clearTimeout(timer);
  };
  const ports = {
    pause: vi.fn(async () => {}),
    noteUsers: vi.fn(async () => {}),
    holdMonitor: vi.fn(),
    remember: vi.fn(),
    log: vi.fn(),
  };
  const guard = new VolumeGuard({
    ...ports,
    clock: { ...monotonicClock, now: () => Date.now(), alarm },
  });
  onTestFinished(() => guard.release());
  const arm = (serveUntilMs: number | null) =>
    guard.arm({ kind: 'arm-volume', requestId: 1, table: 'shop:data', serveUntilMs });
  return { ...ports, guard, arm };
}

it('pauses from the latest deadline until the next lease, even after a failure', async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const { arm, pause, remember, log } = aGuard();
  pause.mockRejectedValue('refused');
  arm(100);
  arm(200);
  await vi.advanceTimersByTimeAsync(199);
  expect(pause).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(30);
  arm(1_000);
  await vi.advanceTimersByTimeAsync(500);
  arm(null);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(pause).toHaveBeenCalledTimes(2);
  expect(log).toHaveBeenCalledOnce();
  expect(remember.mock.calls).toEqual([[['shop:data']], [[]]]);
});

it('looks for users under a lease, and rests longer after a slow search', async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const { arm, noteUsers } = aGuard();
  const searchesAt: number[] = [];
  noteUsers.mockImplementation(async () => {
    searchesAt.push(Date.now());
    if (searchesAt.length === 1) throw new Error('no space');
    await new Promise((resolve) => setTimeout(resolve, 300));
  });
  arm(0);
  while (Date.now() < 40_000) {
    await vi.advanceTimersByTimeAsync(100);
    arm(Date.now() + 2_000);
  }
  expect(searchesAt).toEqual([100, 1_100, 31_400]);
});

it('the next guardian gets the deadline and holds the monitor', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-next-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'socket');
  const noGroups = { groups: [], release: () => [] } as unknown as Guardian;
  const [old, next] = [aGuard(), aGuard()];
  old.arm(Date.now() + 600_000);
  const { armed } = old.guard;
  const { promise, resolve: listening } = Promise.withResolvers<void>();
  await Promise.all([
    offerGroups(noGroups, {
      path,
      clock: monotonicClock,
      volumes: old.guard,
      listening,
      found: () => {},
    }),
    promise.then(() => inheritGroups(noGroups, path, next.log, next.guard)),
  ]);
  expect([old.guard.armed, next.guard.armed]).toEqual([[], armed]);
  expect(next.holdMonitor).toHaveBeenCalled();
});

it('waits for no successor after systemd has removed the socket', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-next-'));
  const { guard, arm } = aGuard();
  arm(0);
  const after = vi.fn(async () => rmSync(directory, { recursive: true }));
  await offerGroups({ groups: [] } as unknown as Guardian, {
    path: join(directory, 'socket'),
    clock: { ...monotonicClock, after },
    volumes: guard,
    listening: () => {},
    found: () => {},
  });
  expect(after).toHaveBeenCalledOnce();
  expect(guard.armed).toHaveLength(1);
});
