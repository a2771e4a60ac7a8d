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
