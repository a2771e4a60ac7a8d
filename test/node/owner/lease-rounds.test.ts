/** The leases of a node's groups travel together, and each group still gets its own answer. */
import { expect, it } from 'vitest';
import type { ToGuardian } from '../../../src/guardian/messages.ts';
import type { ControlMessage } from '../../../src/mesh/control.ts';
import { LeaseRounds } from '../../../src/node/owner/lease-rounds.ts';

function anOwner() {
  const world = { leader: 'node2' as string | null };
  const sent: ControlMessage[] = [];
  const told: ToGuardian[] = [];
  const rounds = new LeaseRounds({
    self: 'node1',
    incarnation: 9,
    leader: () => world.leader,
    send: (message) => sent.push(message),
    guardian: { send: (message) => told.push(message) },
  });
  const ask = (): void => {
    rounds.ask('db', 5, 11);
    rounds.ask('web', 6, 12);
    rounds.flush();
  };
  return { world, sent, told, rounds, ask };
}

const REPLY = {
  kind: 'lease-round-reply',
  from: 'node2',
  to: 'node1',
  requestId: 1,
  incarnation: 9,
} as const;

it('one question for all groups, one answer, and what is not refused is granted', () => {
  const { sent, rounds, ask } = anOwner();
  ask();
  const subjects = [
    ['db', 5],
    ['web', 6],
  ];
  expect(sent).toMatchObject([{ kind: 'lease-round', to: 'node2', incarnation: 9, subjects }]);
  const refused = [{ group: 'web', code: 'STALE_EPOCH', newestEpoch: 8 }];
  expect(rounds.answered({ ...REPLY, refused })).toEqual([
    { group: 'db', epoch: 5, event: { kind: 'granted', requestId: 11 } },
    { group: 'web', epoch: 6, event: { kind: 'refused', requestId: 12, newestEpoch: 8 } },
  ]);
  expect(rounds.answered({ ...REPLY, refused: [] })).toEqual([]); // it was answered
});

it('a group that is being taken over hears for how long its predecessor may still be seen', () => {
  const { rounds, ask } = anOwner();
  ask();
  const news = rounds.answered({ ...REPLY, refused: [], waits: [['web', 40]] });
  expect(news.map(({ group, waitMs }) => [group, waitMs])).toEqual([
    ['db', undefined],
    ['web', 40],
  ]);
});

it('an answer to an earlier life of the daemon grants nothing: that one owned other groups', () => {
  const { rounds, ask } = anOwner();
  ask();
  expect(rounds.answered({ ...REPLY, incarnation: 8, refused: [] })).toEqual([]);
  expect(rounds.answered({ ...REPLY, refused: [] })).toHaveLength(2);
});

it('a node that does not lead says nothing about epochs', () => {
  const { rounds, ask } = anOwner();
  ask();
  const refused = [{ group: 'db', code: 'NOT_LEADER', newestEpoch: 99 }];
  const [first] = rounds.answered({ ...REPLY, refused });
  expect(first?.event).toEqual({ kind: 'refused', requestId: 11, newestEpoch: 0 });
});

it('without a leader nothing is sent, and nothing is kept for the next one', () => {
  const { world, sent, rounds, ask } = anOwner();
  world.leader = null;
  ask();
  world.leader = 'node3';
  rounds.flush();
  expect(sent).toEqual([]);
});

it('the guardian hears of each deadline once, whatever the number of groups', () => {
  const { told, rounds } = anOwner();
  const until = { serveUntilMs: 300, downByMs: 360 };
  const first = rounds.renew('db', 5, until);
  expect(rounds.renew('web', 6, until)).toBe(first);
  expect(rounds.renew('mail', 7, { ...until, downByMs: 2_360 })).not.toBe(first);
  rounds.flush();
  rounds.flush();
  expect(told).toMatchObject([
    {
      kind: 'renew',
      requestId: first,
      subjects: [
        ['db', 5],
        ['web', 6],
      ],
    },
    { kind: 'renew', downByMs: 2_360, subjects: [['mail', 7]] },
  ]);
});

it('the guardian answers for whom it was told, once, and for nobody else', () => {
  const { rounds, told } = anOwner();
  const until = { serveUntilMs: 100, downByMs: 150 };
  const arm = rounds.tell('mail');
  const renewal = rounds.renew('db', 5, until);
  expect(rounds.renew('web', 6, until)).toBe(renewal);
  expect(rounds.renew('late', 7, { ...until, downByMs: 200 })).not.toBe(renewal);
  rounds.flush();
  expect(told).toHaveLength(2);
  expect(rounds.toldWith(arm)).toEqual(['mail']);
  expect(rounds.toldWith(renewal)).toEqual(['db', 'web']);
  expect(rounds.toldWith(renewal)).toEqual([]);
  expect(rounds.toldWith(99)).toEqual([]);
});
