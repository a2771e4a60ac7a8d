/** The order of the renewals that are under way. Request N was made at N × 100 ms. */
import { expect, test } from 'vitest';
import { type Grant, OpenRenewals } from '../../src/lease/open-renewals.ts';
import { AssertionFailure } from '../../src/lib/assert.ts';

function grantOf(requestId: number): Grant {
  const end = { serveUntilMs: 900, downByMs: 1_000 };
  return { requestId, askedMs: 100 * requestId, end, epochs: new Set([3, 4]) };
}

/** Three requests, of which the leader has granted these. */
function withGrants(...requestIds: number[]): OpenRenewals {
  const renewals = new OpenRenewals();
  for (const now of [100, 200, 300]) renewals.request([['web', 3]], now);
  for (const requestId of requestIds) renewals.grant(grantOf(requestId));
  return renewals;
}

test('a renewal waits for the leader, and then for the guardian', () => {
  const renewals = withGrants();
  const waits = () => [renewals.awaitsLeader, renewals.awaitsGuardian];
  expect(waits()).toEqual([true, false]);
  renewals.grant(grantOf(3));
  expect(waits()).toEqual([false, true]);
  expect(renewals.acknowledge(3)).toEqual(grantOf(3));
  expect(waits()).toEqual([false, false]);
});

test('a grant drops the requests that it overtakes', () => {
  const renewals = withGrants(2);
  expect([1, 2, 3].map((id) => renewals.requestOf(id)?.askedMs)).toEqual([
    undefined,
    undefined,
    300,
  ]);
  expect(() => renewals.grant(grantOf(1))).toThrow(AssertionFailure);
});

test('an acknowledgement counts once, and drops the grants that it overtakes', () => {
  const renewals = withGrants(1, 2, 3);
  const acknowledged = [2, 2, 1, 3].map((id) => renewals.acknowledge(id)?.requestId);
  expect(acknowledged).toEqual([2, undefined, undefined, 3]);
});

test('the oldest renewal is a grant while one waits, and otherwise a request', () => {
  const renewals = withGrants(1, 2);
  expect([renewals.oldest?.askedMs, renewals.newestGrant?.requestId]).toEqual([100, 2]);
  renewals.acknowledge(2);
  expect([renewals.oldest?.askedMs, renewals.newestGrant]).toEqual([300, undefined]);
});

test('an uncovered epoch leaves each grant that waits', () => {
  const renewals = withGrants(1, 2);
  renewals.uncover(3);
  const epochs = [1, 2].map((id) => renewals.acknowledge(id)?.epochs);
  expect(epochs).toEqual([new Set([4]), new Set([4])]);
});

test('no id is used again after all renewals were dropped', () => {
  const renewals = withGrants(1);
  renewals.dropAll();
  expect([renewals.oldest, renewals.request([], 400)]).toEqual([undefined, 4]);
});
