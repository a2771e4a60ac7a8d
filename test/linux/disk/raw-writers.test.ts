import { expect, test } from 'vitest';
import { WriterLooks } from '../../../src/linux/disk/raw-writers.ts';

const DISK = 8;
const OTHER = 9;

function looks() {
  const world = { nowMs: 0, writers: new Map<number, readonly string[]>(), looked: 0 };
  const look = async () => {
    world.looked += 1;
    return new Map(world.writers);
  };
  return { world, looks: new WriterLooks(look, () => world.nowMs) };
}

test('one look serves all disks, also when it was made ahead', async () => {
  const { world, looks: shared } = looks();
  void shared.look(500);
  world.nowMs = 499;
  expect(await Promise.all([shared.usersOf([DISK]), shared.usersOf([OTHER])])).toEqual([[], []]);
  expect(world.looked).toBe(1);
});

test('after half a second it is worth nothing: who came since is seen', async () => {
  const { world, looks: shared } = looks();
  expect(await shared.usersOf([DISK])).toEqual([]);
  world.writers.set(DISK, ['7 (dd)']);
  world.nowMs = 500;
  expect(await shared.usersOf([DISK])).toEqual(['7 (dd)']);
});

test('who was found ahead is looked for again: he may have gone', async () => {
  const { world, looks: shared } = looks();
  world.writers.set(DISK, ['7 (dd)']);
  void shared.look(500);
  world.writers.clear();
  world.nowMs = 1;
  expect(await shared.usersOf([DISK])).toEqual([]);
  expect(world.looked).toBe(2);
});
