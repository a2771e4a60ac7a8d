import type { Clock } from '../../../src/lib/clock.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';

/** A timeout that never ends on `stalledClock`. */
export const BRIEF_MS = 100;

/** A `storageClock` during a stall. Only the short waits of a poll end. */
export const stalledClock: Clock = {
  now: () => 0,
  after: (delayMs, signal) => clock.after(delayMs <= BRIEF_MS / 2 ? delayMs : 600_000, signal),
};
