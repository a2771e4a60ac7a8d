/** The leader grants a lease to the owner after a quorum round, and checks again before it replies. */

import { expect, it } from 'vitest';
import { encodeEnvelope } from '../../../src/cluster/codec.ts';
import { emptyState, firstState } from '../../../src/cluster/state.ts';
import { beginChange, firstTiming } from '../../../src/cluster/timing.ts';
import { LeaseGranter } from '../../../src/daemon/lease/lease-granter.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { groupNamed } from '../a-group.ts';
import { aNode, CONFIGURED, elect, messages, TIMEOUTS } from '../a-node.ts';

const HEAD = { requestId: 1, incarnation: 9 };
const ROUND = {
  kind: 'lease-round',
  from: 'node2',
  to: 'node1',
  ...HEAD,
  subjects: [['g', 5]],
} as const;
const CONFIRMED = { kind: 'read-index', asker: 'leaseGranter', readId: 1, index: 3 } as const;

function aGranter(phase: 'serving' | 'taking-over' = 'serving') {
  const unfinished = [4, 5].map((epoch) => ({ epoch, node: 'node3', secretHash: null }));
  const g = { ...firstState(groupNamed('g', [])), phase, owner: 'node2', epoch: 5, unfinished };
  const node = aNode({ replica: { state: { ...emptyState, groups: { g } } } });
  const granter = new LeaseGranter(node);
  const { ledger } = granter;
  granter.step(elect(node, 'node1'), 0);
  return { node, ledger, granter };
}

const refusedWith = (code: string) => [{ kind: 'send', message: { refused: [{ code }] } }];

it('a grant is noted from when the request came, and sent only after the round', () => {
  const { ledger, granter } = aGranter();
  expect(granter.step(ROUND, 100)).toEqual([
    { kind: 'quorum-round', asker: 'leaseGranter', readId: 1 },
  ]);
  expect(messages(granter.step(CONFIRMED, 110))).toMatchObject([{ to: 'node2', refused: [] }]);
  expect(ledger.lastGrantMs('g', 5)).toBe(100);
});

it('a group that was given away while the round was under way gets no lease', () => {
  const { ledger, granter } = aGranter();
  granter.step(ROUND, 100);
  expect(granter.step({ kind: 'close-leases', group: 'g' }, 105)).toEqual([]);
  expect(granter.step(CONFIRMED, 110)).toMatchObject(refusedWith('ASSIGN_PENDING'));
  expect(ledger.lastGrantMs('g', 5)).toBe(null);

  expect(granter.step({ kind: 'reopen-leases', group: 'g' }, 115)).toEqual([]);
  expect(granter.step(ROUND, 120)).toMatchObject([{ kind: 'quorum-round' }]);
});

it('a round is answered once, and at most 4096 rounds wait', () => {
  const { granter } = aGranter();
  for (let count = 0; count < 4_096; count += 1) granter.step(ROUND, 100);
  expect(granter.step(ROUND, 100)).toMatchObject(refusedWith('NOT_LEADER'));
  expect(granter.step(CONFIRMED, 110)).toHaveLength(1);
  expect(granter.step(CONFIRMED, 110)).toEqual([]);
  expect(granter.step(ROUND, 120)).toMatchObject([{ kind: 'quorum-round' }]);
});

it('an old epoch, a stranger, and a request to a follower are refused at once', () => {
  const { node, granter } = aGranter();
  expect(granter.step({ ...ROUND, subjects: [['g', 4]] }, 100)).toMatchObject(
    refusedWith('STALE_EPOCH'),
  );
  expect(granter.step({ ...ROUND, from: 'node3' }, 100)).toMatchObject(refusedWith('NOT_OWNER'));
  granter.step(elect(node, 'node3'), 100);
  expect(granter.step(ROUND, 100)).toMatchObject(refusedWith('NOT_LEADER'));
});

it('a round that Raft rejects grants nothing', () => {
  const { granter } = aGranter();
  granter.step(ROUND, 100);
  expect(granter.step({ ...CONFIRMED, index: null }, 110)).toMatchObject(refusedWith('NOT_LEADER'));
});

it('a round that ends after leadership was lost grants nothing', () => {
  const { node, granter } = aGranter();
  granter.step(ROUND, 100);
  granter.step(elect(node, 'node3'), 105);
  expect(granter.step(CONFIRMED, 110)).toEqual([]);
});

it('news of the same leadership leave its horizon as it is', () => {
  const { node, ledger, granter } = aGranter();
  granter.step({ ...elect(node, 'node1'), horizonMs: null }, 100);
  expect(ledger.remainderOfMs('g', [{ epoch: 5 }], 100)).toBe(ledger.longestLeaseMs - 100);
});

it('a round gets one reply, which judges each group by itself', () => {
  const { ledger, granter } = aGranter();
  granter.step({ ...ROUND, subjects: [...ROUND.subjects, ['gone', 3]] }, 100);
  const refused = [{ group: 'gone', code: 'UNKNOWN_GROUP', newestEpoch: 0 }];
  expect(messages(granter.step(CONFIRMED, 110))).toEqual([
    {
      kind: 'lease-round-reply',
      terms: { leaseMs: 300, teardownMs: 50 },
      from: 'node1',
      to: 'node2',
      ...HEAD,
      refused,
      waits: [],
    },
  ]);
  expect([ledger.lastGrantMs('g', 5), ledger.lastGrantMs('gone', 3)]).toEqual([100, null]);
});

it('a group that is being taken over is told for how long an earlier owner may still be seen', () => {
  const { ledger, granter } = aGranter('taking-over');
  ledger.granted('g', 4, 50);
  granter.step(ROUND, 100);
  const waits = [['g', 50 + ledger.longestLeaseMs - 110]];
  expect(messages(granter.step(CONFIRMED, 110))).toMatchObject([{ waits }]);
});

it('a request for another epoch is told no wait, because that could be too short for it', () => {
  const { node, granter } = aGranter('taking-over');
  granter.step(ROUND, 100);
  const { state } = node.replica;
  const g = { ...assertDefined(state.groups['g'], 'g'), epoch: 6 };
  node.replica.state = { ...state, groups: { g } };
  expect(messages(granter.step(CONFIRMED, 110))).toMatchObject([{ waits: [] }]);
});

const LONGER = { ...CONFIGURED, leaseMs: 9_000 };

it.each([
  {
    state: { ...emptyState, clusterId: 'lab', timing: firstTiming(CONFIGURED) },
    command: { kind: 'set-timeouts', wanted: LONGER, by: 'ada' },
  },
  {
    state: emptyState,
    command: { kind: 'create-cluster', clusterId: 'lab', firstEpoch: 1, timeouts: LONGER },
  },
] as const)(
  'a new leader counts the longer lease of an unapplied $command.kind',
  ({ state, command }) => {
    const data = encodeEnvelope({ origin: 'node2', ...HEAD, command });
    const node = aNode({
      replica: { state },
      raft: { entriesAfter: () => [{ kind: 'command', index: 1, term: 1, data }] },
    });
    const granter = new LeaseGranter(node);
    const { ledger } = granter;
    granter.step(elect(node, 'node1'), 0);
    expect(ledger.longestLeaseMs).toBeGreaterThan(9_000);
    ledger.voided('node2', 0, 0);
    const waitMs = ledger.shortWaitOfMs('g', [{ epoch: 5, node: 'node2' }], 0);
    expect(waitMs, 'that change also rules out the short wait').toBe(ledger.longestLeaseMs);
  },
);

it('a leader counts the longest committed lease, although its own is shorter', () => {
  const { node, ledger, granter } = aGranter();
  node.replica.state = {
    ...node.replica.state,
    timing: firstTiming(LONGER),
  };
  granter.step(elect(node, 'node1'), 0);
  expect(ledger.longestLeaseMs).toBeGreaterThan(9_000);
});

it('the short wait holds only while the timeouts do not change', () => {
  const { node, ledger, granter } = aGranter();
  Object.assign(node.raft, { role: 'leader' });
  const steady = firstTiming(CONFIGURED);
  const waits = [steady, beginChange(steady, { ...CONFIGURED, detectionMs: 50 })].map((timing) => {
    node.replica.state = { ...node.replica.state, timing };
    granter.step({ kind: 'timeouts', timeouts: TIMEOUTS }, 0);
    expect(granter.step({ kind: 'lease-voided', node: 'node2', grantsUpToMs: 0 }, 0)).toEqual([]);
    return ledger.shortWaitOfMs('g', [{ epoch: 5, node: 'node2' }], 0);
  });
  expect(waits).toEqual([TIMEOUTS.shortWaitMs, ledger.longestLeaseMs]);
});
