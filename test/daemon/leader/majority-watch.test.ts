import { expect, it } from 'vitest';
import { MajorityWatch } from '../../../src/daemon/leader/majority-watch.ts';

/** One look in each millisecond. */
function regainedAfter(...looks: readonly boolean[]) {
  const watch = new MajorityWatch();
  for (const [now, hearsMajority] of looks.entries()) watch.observe(hearsMajority, now);
  return watch.regainedMs;
}

it('the first majority of a new daemon is no return', () => {
  expect(regainedAfter(false, true, true)).toBeNull();
});

it('notes the first look of the newest return', () => {
  expect(regainedAfter(true, false, true, true)).toBe(2);
  expect(regainedAfter(true, false, true, false, true)).toBe(4);
});
