import { expect, it } from 'vitest';
import { monotonicClock as clock } from '../../src/linux/clock.ts';
import { abortable, pollUntil, withDeadline } from '../../src/linux/deadline.ts';

const work = (signal: AbortSignal) => abortable(new Promise<string>(() => {}), signal);
const late = () => 'late';

it('work that ends in time gives the answer', async () => {
  expect(await withDeadline({ clock, timeoutMs: 60_000, work: async () => 'done', late })).toBe(
    'done',
  );
});

it('at the deadline `late` answers or throws, although the work rejects on its abort', async () => {
  expect(await withDeadline({ clock, timeoutMs: 1, work, late })).toBe('late');
  const throws = (): never => {
    throw new RangeError('too late');
  };
  await expect(withDeadline({ clock, timeoutMs: 1, work, late: throws })).rejects.toThrow(
    'too late',
  );
});

it('an abort from outside reaches the work', async () => {
  const outer = AbortSignal.abort('stopped');
  await expect(withDeadline({ clock, timeoutMs: 60_000, outer, work, late })).rejects.toBe(
    'stopped',
  );
});

it.each([
  [true, 2_500],
  [false, 0],
])(
  'after a long stall, work with forgivesStall %s has %i ms left',
  async (forgivesStall, leftMs) => {
    const stallEndsMs = 20_000;
    let now = 0;
    const after = async (ms: number) => {
      now = Math.max(now + ms, stallEndsMs);
    };
    await withDeadline({ clock: { ...clock, after }, timeoutMs: 5_000, forgivesStall, work, late });
    expect(now - stallEndsMs).toBe(leftMs);
  },
);

/** Polls on a clock that jumps over each pause. Returns the time of each look. */
async function looksUntil(settlesMs: number, more: { readonly longestPauseMs?: number } = {}) {
  let now = 0;
  const looks: number[] = [];
  const after = async (pauseMs: number) => {
    now += pauseMs;
  };
  const bound = { clock: { ...clock, now: () => now, after }, timeoutMs: 10_000, ...more };
  const isSettled = await pollUntil(bound, () => {
    looks.push(now);
    return now >= settlesMs;
  });
  return { isSettled, looks };
}

it('a long poll leaves the CPU to what it waits for, and ends at its deadline', async () => {
  const { isSettled, looks } = await looksUntil(Infinity);
  expect(isSettled).toBe(false);
  expect(looks.filter((atMs) => atMs > 1_000 && atMs <= 2_000)).toHaveLength(10);
  expect(looks.at(-1)).toBe(10_000);
});

it.each([30, 300, 3_000])('a poll prolongs a wait of %i ms by a tenth at most', async (waitMs) => {
  const { isSettled, looks } = await looksUntil(waitMs);
  expect(isSettled).toBe(true);
  expect(looks.at(-1)).toBeLessThanOrEqual(1.1 * waitMs);
});

it('a poll keeps the longest pause that it is given', async () => {
  const { looks } = await looksUntil(3_000, { longestPauseMs: 5 });
  expect(looks.at(-1)).toBeLessThanOrEqual(3_005);
});
