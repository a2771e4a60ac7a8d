import { expect, onTestFinished, test, vi } from 'vitest';
import { monotonicClock } from '../../src/linux/clock.ts';

test('an alarm with a fraction of a millisecond wakes the process only once', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const ring = vi.fn();
  monotonicClock.alarm(20.5, ring);
  vi.advanceTimersToNextTimer();
  expect(ring).toHaveBeenCalledOnce();
});
