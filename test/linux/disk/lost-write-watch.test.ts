/** When a monitor syncs, and what counts as a loss. */
import { expect, it } from 'vitest';
import { LostWriteWatch } from '../../../src/linux/disk/lost-write-watch.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';

const WAIT_MS = 500;

function aMount({ counts = '0' as string | null, isNew = true, opened = Promise.resolve() } = {}) {
  const clock = new VirtualClock();
  const disk = { counts, syncs: 0, syncMs: 0, isWhole: true };
  const allArrived = async () => {
    disk.syncs += 1;
    if (disk.syncMs > 0) await clock.after(disk.syncMs, new AbortController().signal);
    return disk.isWhole;
  };
  const writes = { opened, allArrived };
  const watch = new LostWriteWatch({ clock, isNew, writes, counts: () => disk.counts });
  /** Returns the last answer. A monitor asks every two seconds. */
  const monitorFor = async (ms: number) => {
    let isLost = false;
    for (let spentMs = 0; spentMs < ms; spentMs += 2_000)
      [isLost] = await Promise.all([watch.isLost(WAIT_MS), clock.advance(2_000)]);
    return isLost;
  };
  return { disk, monitorFor };
}

it('a file system with counts is synced when one changes, and a harmless change is no loss', async () => {
  const { disk, monitorFor } = aMount();
  expect([await monitorFor(60_000), disk.syncs]).toEqual([false, 0]);
  disk.counts = '1';
  expect([await monitorFor(60_000), disk.syncs]).toEqual([false, 1]);
  Object.assign(disk, { counts: '2', isWhole: false });
  expect(await monitorFor(2_000)).toBe(true);
  expect([await monitorFor(60_000), disk.syncs]).toEqual([true, 2]);
});

it('a loss that no count shows is found within minutes', async () => {
  const { disk, monitorFor } = aMount();
  disk.isWhole = false;
  expect(await monitorFor(302_000)).toBe(true);
});

it('an adopted mount is asked at once', async () => {
  const { disk, monitorFor } = aMount({ isNew: false });
  disk.isWhole = false;
  expect(await monitorFor(2_000)).toBe(true);
});

it.each([
  ['an idle', 1, 30],
  ['a busy', 1_000, 2],
])('%s file system without counts is synced at its own pace', async (_, syncMs, syncs) => {
  const { disk, monitorFor } = aMount({ counts: null });
  disk.syncMs = syncMs;
  await monitorFor(60_000);
  expect(disk.syncs).toBe(syncs);
});

it('a sync that waits for the storage is no loss, and gets no second one beside it', async () => {
  const { disk, monitorFor } = aMount();
  Object.assign(disk, { counts: '1', syncMs: 100_000 });
  expect(await monitorFor(10_000)).toBe(false);
  Object.assign(disk, { counts: '2', syncMs: 0 });
  expect([await monitorFor(80_000), disk.syncs]).toEqual([false, 1]);
  expect([await monitorFor(20_000), disk.syncs]).toEqual([false, 2]);
});

it('a descriptor that could not be opened proves no loss', async () => {
  const { disk, monitorFor } = aMount({
    isNew: false,
    opened: Promise.reject(new Error('EMFILE')),
  });
  disk.isWhole = false;
  expect([await monitorFor(2_000), disk.syncs]).toEqual([false, 1]);
});
