/** Leases are granted by who leads, to who owns, after a quorum round; and asked again before the answer. */
import { expect, it } from 'vitest';
import { emptyState, firstState } from '../../../src/cluster/state.ts';
import { LeaseLedger } from '../../../src/lease/lease-ledger.ts';
import type { ControlMessage } from '../../../src/mesh/control.ts';
import { LeaseGranter } from '../../../src/node/leader/lease-granter.ts';
import { groupNamed } from '../memory-cluster.ts';

const REQUEST = {
  kind: 'lease-round',
  from: 'node1',
  to: 'node2',
  incarnation: 9,
  subjects: [['g', 5]],
  requestId: 1,
} as const;

function aDesk(phase: 'serving' | 'taking-over' = 'serving') {
  const world = { leads: true, now: 0, sent: [] as ControlMessage[] };
  const ledger = new LeaseLedger({ leaseMs: 360, clockDrift: 0.001, epsilonMs: 5 });
  ledger.becameLeader(0);
  const unfinished = [4, 5].map((epoch) => ({ epoch, node: 'node3', secretHash: null }));
  const served = { phase, owner: 'node1', epoch: 5, unfinished } as const;
  const group = { ...firstState(groupNamed('g', [])), ...served };
  const desk = new LeaseGranter({
    self: 'node2',
    ledger,
    leads: () => world.leads,
    now: () => world.now,
    state: () => ({ ...emptyState, groups: { g: group } }),
    send: (message) => world.sent.push(message),
  });
  return { world, ledger, desk };
}

it('a grant is noted from when the request came, and sent only after the round', () => {
  const { world, ledger, desk } = aDesk();
  expect(desk.request(REQUEST, 100, () => 7)).toBe(7);
  expect(world.sent).toEqual([]);
  expect(desk.confirmed(7)).toBe(true);
  expect(ledger.lastGrantMs('g', 5)).toBe(100);
  expect(world.sent).toMatchObject([{ refused: [], to: 'node1', requestId: 1 }]);
});

it('a group that was given away while the round was under way gets no lease', () => {
  const { world, ledger, desk } = aDesk();
  desk.request(REQUEST, 100, () => 7);
  ledger.close('g');
  desk.confirmed(7);
  expect(ledger.lastGrantMs('g', 5)).toBe(null);
  expect(world.sent).toMatchObject([{ refused: [{ code: 'ASSIGN_PENDING' }] }]);
});

it('an old epoch, a stranger, and a desk that does not lead are refused at once', () => {
  const { world, desk } = aDesk();
  expect(desk.request({ ...REQUEST, subjects: [['g', 4]] }, 100, () => 7)).toBe(null);
  expect(desk.request({ ...REQUEST, from: 'node3' }, 100, () => 7)).toBe(null);
  world.leads = false;
  expect(desk.request(REQUEST, 100, () => 7)).toBe(null);
  const codes = world.sent.map((message) => 'refused' in message && message.refused[0]?.code);
  expect(codes).toEqual(['STALE_EPOCH', 'NOT_OWNER', 'NOT_LEADER']);
});

it('a round that ends after leadership was lost grants nothing', () => {
  const { world, desk } = aDesk();
  desk.request(REQUEST, 100, () => 7);
  desk.lostLeadership();
  expect(desk.confirmed(7)).toBe(false);
  expect(world.sent).toEqual([]);
});

it('a round of questions is answered as one, each group by itself', () => {
  const { world, ledger, desk } = aDesk();
  const subjects = [
    ['g', 5],
    ['gone', 3],
  ] as const;
  const round = { ...REQUEST, subjects } as const;
  expect(desk.request(round, 100, () => 7)).toBe(7);
  desk.confirmed(7);
  expect(ledger.lastGrantMs('g', 5)).toBe(100);
  expect(ledger.lastGrantMs('gone', 3)).toBe(null);
  expect(world.sent).toEqual([
    {
      kind: 'lease-round-reply',
      from: 'node2',
      to: 'node1',
      requestId: 1,
      incarnation: 9,
      refused: [{ group: 'gone', code: 'UNKNOWN_GROUP', newestEpoch: 0 }],
    },
  ]);
  // Nothing left to grant: no quorum is asked.
  expect(desk.request({ ...round, subjects: [['gone', 3]] }, 200, () => 8)).toBe(null);
});

it('a group that is being taken over is told for how long an earlier owner may still be seen', () => {
  const { world, ledger, desk } = aDesk('taking-over');
  ledger.granted('g', 4, 50);
  const round = { ...REQUEST } as const;
  desk.request({ ...round, subjects: [['g', 5]] }, 100, () => 7);
  world.now = 110;
  desk.confirmed(7);
  expect(world.sent).toMatchObject([{ waits: [['g', 50 + ledger.longestLeaseMs - 110]] }]);
});
