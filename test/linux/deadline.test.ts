import { expect, it } from 'vitest';
import { monotonicClock as clock } from '../../src/linux/clock.ts';
import { abortable, withDeadline } from '../../src/linux/deadline.ts';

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
  ['is late gives the time once more', 1_000, true, 2],
  ['is on time ends the wait', 0, true, 1],
  ['is late ends the wait of work that forgives no stall', 1_000, false, 1],
])('a timer that %s', async (_, lateMs, forgivesStall, expectedTimers) => {
  let [now, timers] = [0, 0];
  const stalling = {
    ...clock,
    now: () => now,
    after: async (ms: number) => {
      timers += 1;
      now += ms + lateMs;
    },
  };
  const answer = await withDeadline({
    clock: stalling,
    timeoutMs: 5_000,
    forgivesStall,
    work,
    late,
  });
  expect([answer, timers]).toEqual(['late', expectedTimers]);
});
