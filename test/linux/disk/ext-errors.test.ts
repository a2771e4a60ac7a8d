/** A kernel that refuses writes and shows nothing. Real file systems: test/resources/scenarios/filesystems.ts. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { WriteRefusal } from '../../../src/linux/disk/ext-errors.ts';

const file = { close: async () => {} };

/** The answers of one monitor for each count of errors. */
async function answers(refusal: WriteRefusal, counts: readonly number[]): Promise<boolean[]> {
  const found: boolean[] = [];
  for (const count of counts) {
    found.push(refusal.isProven('/srv/data', count));
    await nextTurn();
  }
  return found;
}

it('writes once for each new error, and never to a file system without errors', async () => {
  const open = vi.fn(async () => file);
  const refusal = new WriteRefusal(open);
  expect(await answers(refusal, [0, 0])).not.toContain(true);
  expect(open).not.toHaveBeenCalled();
  expect(await answers(refusal, [1, 1, 1, 4, 4])).not.toContain(true);
  expect(open).toHaveBeenCalledTimes(2);
});

it.each(['EROFS', 'EIO'])('%s proves the refusal', async (code) => {
  const refusal = new WriteRefusal(() => Promise.reject({ code }));
  expect(await answers(refusal, [1, 1, 1])).toEqual([false, true, true]);
});

it('a full disk proves nothing, and is asked again', async () => {
  const errors = ['ENOSPC', 'EDQUOT', 'EROFS'];
  const refusal = new WriteRefusal(() => Promise.reject({ code: errors.shift() }));
  expect(await answers(refusal, [1, 1, 1, 1])).toEqual([false, false, false, true]);
});

it('a slow disk proves nothing, and blocks one thread at most', async () => {
  const open = vi.fn(() => new Promise<typeof file>(() => {}));
  expect(await answers(new WriteRefusal(open), [1, 2, 3])).not.toContain(true);
  expect(open).toHaveBeenCalledOnce();
});
