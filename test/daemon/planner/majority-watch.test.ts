import { expect, it } from 'vitest';
import { MajorityWatch } from '../../../src/daemon/planner/majority-watch.ts';

/** One look in each millisecond. */
function outageAfter(...looks: readonly boolean[]) {
  const watch = new MajorityWatch();
  for (const [now, hearsMajority] of looks.entries()) watch.observe(hearsMajority, now);
  return watch.lastOutage;
}

it('the first majority of a new daemon is no return', () => {
  expect(outageAfter(false, true, true)).toBeNull();
});

it('an outage that lasts has no end', () => {
  const outage = outageAfter(true, false, true, false, false);
  expect([outage?.lostMs, outage?.regainedMs]).toEqual([3, undefined]);
});

it('notes both ends of the newest outage', () => {
  expect(outageAfter(true, false, false, true, true)).toMatchObject({ lostMs: 1, regainedMs: 3 });
  expect(outageAfter(true, false, true, false, true)).toMatchObject({ lostMs: 3, regainedMs: 4 });
});
