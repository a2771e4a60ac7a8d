/** The effects of the Raft loop come in the order that Raft requires. */
import { expect, it } from 'vitest';
import { ALoop } from '../../tools/spec/raft-pitfalls/a-loop.ts';
import { ofKind, TURN_ENDED } from '../a-node.ts';

const propose = (proposalId: number) =>
  ({ kind: 'propose', proposalId, data: new Uint8Array(1) }) as const;

it('a vote leaves only when it is on the disk', () => {
  const loop = new ALoop();
  loop.receive({ kind: 'vote', from: 'node2', term: 1, lastIndex: 0, lastTerm: 0, transfer: true });
  expect([loop.sent, loop.writes]).toEqual([[], [1]]);
  loop.sync();
  expect(loop.sent).toMatchObject([{ kind: 'vote-reply' }]);
});

it('a read is confirmed after the entries that it waited for', () => {
  const loop = new ALoop(['node1']);
  loop.now += 500;
  loop.step({ kind: 'deadline' });
  if (loop.loop.role !== 'leader') loop.sync();
  expect(
    ofKind(loop.step({ kind: 'quorum-round', asker: 'reads', readId: 1 }), 'read-index'),
  ).toEqual([]);
  const effects = loop.step({ kind: 'durable', mark: loop.writes.at(-1) ?? 0 });
  expect(effects.map(({ kind }) => kind)).toEqual(['committed', 'read-index']);
});

it('the proposals of one turn cost one write, and one message to each follower', () => {
  const loop = new ALoop();
  loop.lead();
  for (let id = 1; id <= 10; id += 1) expect(loop.step(propose(id))).toEqual([]);
  expect(ofKind(loop.step(TURN_ENDED), 'persist')).toHaveLength(1);
  expect(loop.sent.map((sent) => sent.kind === 'append' && sent.entries.length)).toEqual([10, 10]);
});

it('a step begins with what was gathered before it', () => {
  const loop = new ALoop(['node1']);
  loop.step(propose(1));
  loop.now += 1_000;
  const effects = loop.step({ kind: 'deadline' });
  expect(effects[0]).toMatchObject({
    kind: 'proposal-rejected',
    proposalId: 1,
    code: 'NOT_LEADER',
  });
  expect(effects.length).toBeGreaterThan(1);
});
