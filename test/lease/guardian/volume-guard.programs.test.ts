/** The deadlines of volumes on their way to the next guardian, over a real socket. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import type { Guardian } from '../../../src/lease/guardian/guardian.ts';
import { inheritGroups, offerGroups } from '../../../src/lease/guardian/succession.ts';
import { monotonicClock } from '../../../src/linux/clock.ts';
import { scratch } from '../../tools/scratch.ts';
import { aGuard } from './support/a-volume-guard.ts';

it('the next guardian gets the deadline and holds the monitor', async () => {
  const directory = scratch('holdfast-next-');
  const path = join(directory, 'socket');
  const noGroups = { groups: [], release: () => [] } as unknown as Guardian;
  const [old, next] = [aGuard(), aGuard()];
  old.register(Date.now() + 600_000);
  const { registered } = old.guard;
  const { promise, resolve: listening } = Promise.withResolvers<void>();
  await Promise.all([
    offerGroups(noGroups, {
      path,
      clock: monotonicClock,
      volumes: old.guard,
      listening,
      found: () => {},
      isOvertaken: () => false,
    }),
    promise.then(() => inheritGroups(noGroups, path, next.log, next.guard)),
  ]);
  expect([old.guard.registered, next.guard.registered]).toEqual([[], registered]);
  expect(next.holdMonitor).toHaveBeenCalled();
});

it('waits for no successor after systemd has removed the socket', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-next-'));
  const { guard, register } = aGuard();
  register(0);
  const after = vi.fn(async () => rmSync(directory, { recursive: true }));
  await offerGroups({ groups: [] } as unknown as Guardian, {
    path: join(directory, 'socket'),
    clock: { ...monotonicClock, after },
    volumes: guard,
    listening: () => {},
    found: () => {},
    isOvertaken: () => false,
  });
  expect(after).toHaveBeenCalledOnce();
  expect(guard.registered).toHaveLength(1);
});
