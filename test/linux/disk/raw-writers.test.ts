import { expect, test } from 'vitest';
import { WriterScans } from '../../../src/linux/disk/raw-writers.ts';

const DISK = 8;
const OTHER = 9;

function machine() {
  const world = { nowMs: 0, writers: new Map<number, readonly string[]>(), scans: 0 };
  const scanAll = async () => {
    world.scans += 1;
    return new Map(world.writers);
  };
  const scans = new WriterScans(scanAll, () => world.nowMs);
  return { world, writersOf: async (number: number) => (await scans.find([number])).writers };
}

test('one recent scan serves all disks', async () => {
  const { world, writersOf } = machine();
  void writersOf(DISK);
  world.nowMs = 499;
  expect(await Promise.all([writersOf(DISK), writersOf(OTHER)])).toEqual([[], []]);
  expect(world.scans).toBe(1);
});

test('after half a second, a new scan finds a writer that has come since', async () => {
  const { world, writersOf } = machine();
  expect(await writersOf(DISK)).toEqual([]);
  world.writers.set(DISK, ['7 (dd)']);
  world.nowMs = 500;
  expect(await writersOf(DISK)).toEqual(['7 (dd)']);
});

test('a writer in an earlier scan needs a second one, because it may have gone', async () => {
  const { world, writersOf } = machine();
  world.writers.set(DISK, ['7 (dd)']);
  await writersOf(OTHER);
  world.writers.clear();
  world.nowMs = 1;
  expect(await writersOf(DISK)).toEqual([]);
  expect(world.scans).toBe(2);
});
