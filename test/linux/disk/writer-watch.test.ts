import { expect, test } from 'vitest';
import { WriterScans } from '../../../src/linux/disk/raw-writers.ts';
import {
  CONFIRM_AFTER_MS,
  RENEW_AFTER_MS,
  WriterWatch,
} from '../../../src/linux/disk/writer-watch.ts';

const DISK = { path: '/dev/sda', name: 'sda', rdev: 8 };
const DD = ['7 (dd)'];
const CHECK_EVERY_MS = 2_000;

function standby({ isReported = true } = {}) {
  const world = {
    nowMs: 0,
    opens: 0,
    scans: 0,
    writers: [] as readonly string[],
    /** A scan sees the writers of its beginning, and ends when this resolves. */
    scanEnds: Promise.resolve(),
  };
  const now = () => world.nowMs;
  const scans = new WriterScans(async () => {
    world.scans += 1;
    const found = new Map([[DISK.rdev, world.writers]]);
    await world.scanEnds;
    return found;
  }, now);
  const watch = new WriterWatch({
    scans,
    now,
    nodesOf: ({ path, rdev }) => ({ paths: [path], numbers: [rdev] }),
    opens: {
      watch: () => (isReported ? String(world.opens) : null),
      areUnopenedSince: (moment) => moment === String(world.opens),
    },
  });
  const askAfter = (ms: number) => {
    world.nowMs += ms;
    return watch.writersOf(DISK);
  };
  const open = () => Object.assign(world, { opens: world.opens + 1, writers: DD });
  return { world, scans, askAfter, open };
}

/** Lets a scan in the background end. */
const settled = () => new Promise((resolve) => setImmediate(resolve));

test('an idle standby scans twice, and then not for minutes', async () => {
  const { world, askAfter } = standby();
  while (world.nowMs < RENEW_AFTER_MS) expect(await askAfter(CHECK_EVERY_MS)).toEqual([]);
  expect(world.scans).toBe(2);
});

test('a takeover does not wait for a scan that renews the result', async () => {
  const { world, askAfter } = standby();
  await askAfter(0);
  world.scanEnds = new Promise(() => {});
  expect(await askAfter(RENEW_AFTER_MS)).toEqual([]);
  expect(world.scans).toBe(2);
});

test('a writer that opens the disk is found by the next question, until it leaves', async () => {
  const { world, askAfter, open } = standby();
  await askAfter(0);
  open();
  expect(await askAfter(CHECK_EVERY_MS)).toEqual(DD);
  expect(await askAfter(CHECK_EVERY_MS)).toEqual(DD);
  world.writers = [];
  expect(await askAfter(CHECK_EVERY_MS)).toEqual([]);
});

test('a writer that opens the disk during a scan is found by the next question', async () => {
  const { askAfter, open } = standby();
  const first = askAfter(0);
  open();
  expect(await first).toEqual([]);
  expect(await askAfter(CONFIRM_AFTER_MS - 1)).toEqual(DD);
});

test('a scan that began before the watch is not remembered', async () => {
  const { scans, askAfter, open } = standby();
  await scans.find([DISK.rdev]);
  open();
  expect(await askAfter(1)).toEqual([]);
  expect(await askAfter(CONFIRM_AFTER_MS - 1)).toEqual(DD);
});

test.each([
  { missed: 'by the first scan', checks: 1, afterMs: CONFIRM_AFTER_MS },
  { missed: 'by the kernel', checks: 2, afterMs: RENEW_AFTER_MS },
])('a writer that was missed $missed is found in the background', async ({ checks, afterMs }) => {
  const { world, askAfter } = standby();
  for (let check = 0; check < checks; check += 1) await askAfter(CHECK_EVERY_MS);
  world.writers = DD;
  await askAfter(afterMs);
  await settled();
  expect(await askAfter(0)).toEqual(DD);
});

test('without reports of the kernel, each check scans', async () => {
  const { world, askAfter } = standby({ isReported: false });
  await askAfter(0);
  world.writers = DD;
  expect(await askAfter(CONFIRM_AFTER_MS - 1)).toEqual(DD);
});
