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
