/** Reads that a quorum confirms: each attempt has an id of its own, and lost ones are forgotten. */
import { expect, it } from 'vitest';
import { Reads, type ReadsEvent } from '../../../src/daemon/raft/reads.ts';
import { aNode, elect, messages, OPERATOR, ofKind, TURN_ENDED } from '../a-node.ts';

function aReader(leader: string | null, deadlineMs = Infinity) {
  const node = aNode({ raft: { leader } });
  const reads = new Reads(node);
  /** For each read that ends: whether the replica is current. */
  const step = (event: ReadsEvent, now = 0) =>
    ofKind(reads.step(event, now), 'settled').map(({ outcome }) => outcome !== null);
  const answer = (requestId: number, index: number) =>
    step({ kind: 'read-reply', from: 'node2', to: 'node1', requestId, incarnation: 7, index });
  const begin = () => step({ kind: 'begin', asker: OPERATOR, deadlineMs });
  return { node, reads, step, answer, begin };
}

it('a read is over when everything that was committed before it is applied here', () => {
  const { node, step, answer, begin } = aReader('node2');
  begin();
  step(TURN_ENDED, 0);
  answer(1, 5);
  expect(step(TURN_ENDED, 1)).toEqual([]);
  node.replica.appliedIndex = 5;
  expect(step(TURN_ENDED, 2)).toEqual([true]);
});

it('an answer from before the leader changed is not believed', () => {
  const { node, step, answer, begin } = aReader('node2');
  begin();
  step(TURN_ENDED, 0);
  step(elect(node, 'node3'));
  answer(1, 0);
  expect(step(TURN_ENDED, 1)).toEqual([]);
  answer(2, 0);
  expect(step(TURN_ENDED, 2)).toEqual([true]);
});

it('a read is still answered after thousands of lost attempts', () => {
  const { step, answer, begin } = aReader('node2');
  begin();
  for (let now = 0; now < 500_000; now += 100) step(TURN_ENDED, now);
  answer(5_000, 0);
  expect(step(TURN_ENDED, 500_000)).toEqual([true]);
});

it('a read is not current when its time is over, and not begun when too many wait', () => {
  const { step, begin } = aReader(null, 50);
  expect(Array.from({ length: 1_025 }, begin).flat()).toEqual([false]);
  expect(step(TURN_ENDED, 50)).toEqual(Array(1_024).fill(false));
});

it('a leader answers after its quorum round, and a follower refuses', () => {
  const { node, reads } = aReader('node1');
  const asked = { kind: 'read', from: 'node3', to: 'node1', requestId: 9, incarnation: 2 } as const;
  expect(reads.step(asked, 0)).toEqual([{ kind: 'quorum-round', asker: 'reads', readId: 1 }]);
  const confirmed = reads.step({ kind: 'read-index', asker: 'reads', readId: 1, index: 12 }, 0);
  expect(messages(confirmed)).toMatchObject([{ to: 'node3', requestId: 9, index: 12 }]);
  node.raft.leader = 'node2';
  expect(messages(reads.step(asked, 0))).toMatchObject([{ requestId: 9, index: null }]);
});
