/** Whether the lease counts as extended while its length changes. */
import { expect, test } from 'vitest';
import { LeaseLength } from '../../src/lease/lease-length.ts';
import { AssertionFailure } from '../../src/lib/assert.ts';

const stateOf = ({ isExtended, isSettled }: LeaseLength) => ({ isExtended, isSettled });

/** Request 5 is the first one that is extended to 9000 ms. */
function extending(): LeaseLength {
  const length = new LeaseLength();
  length.change({ downByMs: 9_000, nextRequestId: 5 });
  return length;
}

test('a new lease is ordinary', () => {
  const length = new LeaseLength();
  expect(stateOf(length)).toEqual({ isExtended: false, isSettled: true });
  expect(length.downByMs({ requestId: 1, ordinaryMs: 300 })).toBe(300);
});

test('an extension lengthens a grant, and never shortens one', () => {
  const ends = [300, 9_001].map((ordinaryMs) => extending().downByMs({ requestId: 5, ordinaryMs }));
  expect(ends).toEqual([9_000, 9_001]);
});

test('the lease keeps its earlier length until the change has settled', () => {
  const length = extending();
  expect(stateOf(length)).toEqual({ isExtended: false, isSettled: false });
  length.settle();
  expect(stateOf(length)).toEqual({ isExtended: true, isSettled: true });
  length.change({ downByMs: null, nextRequestId: 6 });
  expect(stateOf(length)).toEqual({ isExtended: true, isSettled: false });
  length.settle();
  expect(stateOf(length)).toEqual({ isExtended: false, isSettled: true });
});

test('an extension that is given up before it has settled never counts', () => {
  const length = extending();
  length.change({ downByMs: null, nextRequestId: 6 });
  expect([length.isExtended, length.settlingId]).toEqual([false, 6]);
});

test('an inherited length counts at once, and settles no change', () => {
  const [settled, changing] = [new LeaseLength(), extending()];
  for (const length of [settled, changing]) length.inherit(7_000);
  expect(stateOf(settled)).toEqual({ isExtended: true, isSettled: true });
  expect(stateOf(changing)).toEqual({ isExtended: true, isSettled: false });
  expect(changing.downByMs({ requestId: 5, ordinaryMs: 300 })).toBe(7_000);
});

test('a grant for a request from before the change is a bug', () => {
  expect(() => extending().downByMs({ requestId: 4, ordinaryMs: 300 })).toThrow(AssertionFailure);
});
