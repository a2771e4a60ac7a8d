/** Which results the dashboard's server keeps, and who may read them. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { FollowedOrders, type Order } from '../../src/dashboard/followed-orders.ts';
import { HoldfastError } from '../../src/lib/error.ts';
import type { Answer, ClusterStatus } from '../../src/operator/api/operator.ts';
import { groupMoves, groupStarts } from '../../src/operator/results/goals.ts';
import { QUORATE } from '../operator/server/fake-daemon.ts';

const statusOf =
  (data: ClusterStatus, stale = false) =>
  async () =>
    ({ data, stale }) as Answer<ClusterStatus>;

function following(...changes: readonly Partial<Order>[]) {
  const orders = new FollowedOrders();
  onTestFinished(() => orders.stop());
  for (const change of changes)
    orders.follow({
      id: 'first',
      account: 'ada',
      scope: 'ledger',
      status: statusOf(QUORATE),
      finish: (reach) => reach(groupStarts('ledger')),
      ...change,
    });
  return (account = 'ada', mayRead = (_scope: string) => true) => orders.statesOf(account, mayRead);
}

it('only the account that gave an order reads its result, and only while it has the role', () => {
  const states = following({});
  expect(states()).toHaveLength(1);
  expect(states('bob')).toEqual([]);
  expect(states('ada', (scope) => scope !== 'ledger')).toEqual([]);
});

it.each<readonly [string, Partial<Order>, string, RegExp]>([
  ['a current status shows the goal', {}, 'done', /^ledger is served/],
  [
    'only a stale status shows the goal',
    { status: statusOf(QUORATE, true) },
    'waiting',
    /cannot reach a majority/,
  ],
  [
    'the group is deleted during its move',
    {
      status: statusOf({ ...QUORATE, groups: [] }),
      finish: (reach) => reach(groupMoves('ledger', 'node1', null)),
    },
    'failed',
    /has deleted ledger/,
  ],
  [
    'the wait ends first',
    { finish: () => Promise.reject(new HoldfastError('WAIT_TIMED_OUT')) },
    'unknown',
    /not ended/,
  ],
])('the state of an order if %s', async (_name, change, state, text) => {
  const states = following(change);
  await vi.waitFor(() =>
    expect(states()).toMatchObject([{ state, text: expect.stringMatching(text) }]),
  );
});

it('an account keeps 64 orders, and pushes out none of another', () => {
  const many = Array.from({ length: 70 }, (_, at) => ({ id: `order ${at}` }));
  const states = following({ account: 'bob' }, ...many);
  expect(states().map(({ id }) => id)).toEqual(many.slice(-64).map(({ id }) => id));
  expect(states('bob')).toHaveLength(1);
});
