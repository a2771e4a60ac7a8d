/** The effects of the Raft loop come in the order that Raft requires. */
import { expect, it } from 'vitest';
import { ALoop } from '../../tools/spec/raft-pitfalls/a-loop.ts';
import { ofKind, TURN_ENDED } from '../a-node.ts';

const propose = (proposalId: number) =>
  ({ kind: 'propose', proposalId, data: new Uint8Array(1) }) as const;

it('a vote leaves only when it is on the disk', () => {
  const one = new ALoop();
  one.receive({ kind: 'vote', from: 'node2', term: 1, lastIndex: 0, lastTerm: 0, transfer: true });
  expect([one.sent, one.writes]).toEqual([[], [1]]);
  one.sync();
  expect(one.sent).toMatchObject([{ kind: 'vote-reply' }]);
});

it('a read is confirmed after the entries that it waited for', () => {
  const one = new ALoop(['node1']);
  one.now += 500;
  one.step({ kind: 'deadline' });
  if (one.loop.role !== 'leader') one.sync();
  expect(
    ofKind(one.step({ kind: 'quorum-round', asker: 'reads', readId: 1 }), 'read-index'),
  ).toEqual([]);
  const effects = one.step({ kind: 'durable', mark: one.writes.at(-1) ?? 0 });
  expect(effects.map(({ kind }) => kind)).toEqual(['committed', 'read-index']);
});

it('the proposals of one turn cost one write, and one message to each follower', () => {
  const one = new ALoop();
  one.lead();
  for (let id = 1; id <= 10; id += 1) expect(one.step(propose(id))).toEqual([]);
  expect(ofKind(one.step(TURN_ENDED), 'persist')).toHaveLength(1);
  expect(one.sent.map((sent) => sent.kind === 'append' && sent.entries.length)).toEqual([10, 10]);
});

it('a step begins with what was gathered before it', () => {
  const one = new ALoop(['node1']);
  one.step(propose(1));
  one.now += 1_000;
  const effects = one.step({ kind: 'deadline' });
  expect(effects[0]).toMatchObject({
    kind: 'proposal-rejected',
    proposalId: 1,
    code: 'NOT_LEADER',
  });
  expect(effects.length).toBeGreaterThan(1);
});
