import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { inShare, SHARES, shareOf } from '../../src/linux/thread-pool.ts';

it('calls that hang take no more than their share, and all run in the end', async () => {
  const disk = Promise.withResolvers<void>();
  let begun = 0;
  const calls = Array.from({ length: 3 * SHARES.names }, () =>
    inShare('names', () => {
      begun += 1;
      return disk.promise;
    }),
  );
  const other = await inShare('machine', () => turn('answered'));
  const begunMeanwhile = begun;
  disk.reject(new Error('a call that fails gives its thread back too'));
  await Promise.allSettled(calls);
  expect([other, begunMeanwhile, begun]).toEqual(['answered', SHARES.names, calls.length]);
});

it.each([
  ['/usr/bin/mount', 'machine'],
  ['/run', 'machine'],
  ['/proc/41/cmdline', 'machine'],
  ['/library/books', 'storage'],
  ['/dev/sda', 'storage'],
])('%s belongs to the share %s', (path, share) => {
  expect(shareOf(path)).toBe(share);
});
