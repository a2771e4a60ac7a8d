import { expect, it } from 'vitest';
import { StorageClock } from '../../../../src/daemon/owner/io/storage-clock.ts';
import { STORAGE_PAUSE_MS } from '../../../../src/lib/storage-pause.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';

type Stall = readonly [resource: string, fromMs: number, untilMs: number];

it.each<readonly [string, readonly Stall[], number]>([
  ['no stall', [], 0],
  ['a stall', [['disk', 1_000, 21_000]], 20_000],
  ['a stall that began earlier', [['disk', -5_000, 3_000]], 3_000],
  [
    'two stalls',
    [
      ['disk', 1_000, 3_000],
      ['disk', 6_000, 9_000],
    ],
    5_000,
  ],
  [
    'stalls that overlap',
    [
      ['disk', 1_000, 5_000],
      ['data', 3_000, 8_000],
    ],
    7_000,
  ],
  ['a stall without end', [['disk', 1_000, Infinity]], STORAGE_PAUSE_MS],
])('a timeout of 10 s with %s', async (_name, stalls, addedMs) => {
  const real = new VirtualClock();
  const clock = new StorageClock(real);
  let tookMs: readonly number[] = [];
  for (let atMs = -5_000; atMs < 100_000; atMs += 1_000) {
    for (const [resource, fromMs, untilMs] of stalls) {
      if (atMs === fromMs || atMs === untilMs) clock.note(resource, atMs === fromMs);
    }
    if (atMs === 0) {
      const [realMs, ownMs] = [real.now(), clock.now()];
      void clock.after(10_000).then(() => {
        tookMs = [real.now() - realMs, clock.now() - ownMs];
      });
    }
    await real.advance(1_000);
  }
  expect(tookMs).toEqual([10_000 + addedMs, 10_000]);
});
