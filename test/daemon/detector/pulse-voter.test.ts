/** The states of node1 as a voter about node2. `pulse-watch.test.ts` has both roles together. */
import { expect, it } from 'vitest';
import type { Contact } from '../../../src/daemon/detector/pulse-owner.ts';
import { PulseVoter } from '../../../src/daemon/detector/pulse-voter.ts';
import { aNode, messages, TIMEOUTS } from '../a-node.ts';

const PROMISE = { terms: '100/3', revision: 4, watches: [7] };
const QUESTION = { incarnation: 3, requestId: 1, node: 'node2', terms: PROMISE.terms };
const POLL = { kind: 'dark-poll', from: 'node3', to: 'node1', ...QUESTION } as const;
const YES = { kind: 'dark-poll-reply', from: 'node1', to: 'node3', ...QUESTION };

/** node2 has given its promise at 0 ms. */
function aVoter(
  witness: object = { isVoter: false },
  servers = ['node1', 'node2', 'node3'],
): PulseVoter {
  const voter = new PulseVoter(aNode({ witness }), {
    servers,
    terms: PROMISE.terms,
    contactWith: (node) => ({ kind: node === 'node2' ? 'lost' : 'never-lost' }),
  });
  voter.meet('node2');
  voter.heard('node2', PROMISE, 0);
  return voter;
}

it('the newest question waits for the darkness, and is answered once', () => {
  const voter = aVoter();
  for (const requestId of [0, 1]) voter.polled({ ...POLL, requestId });
  expect(voter.sendAnswers(50)).toEqual([]);
  voter.beginDarkness('node2', 100);
  expect(messages(voter.sendAnswers(100))).toEqual([YES]);
  voter.endDarkness('node2', 110);
  voter.beginDarkness('node2', 210);
  expect(voter.sendAnswers(210)).toEqual([]);
});

it('a server with a witness answers only when it has reached that witness steadily in the darkness', () => {
  const witness = { isVoter: true, contact: { answeredMs: 99, steadyFromMs: 100 } };
  const voter = aVoter(witness);
  voter.polled(POLL);
  voter.beginDarkness('node2', 100);
  expect([voter.sendAnswers(110), voter.nextDeadlineMs]).toEqual([[], Infinity]);
  witness.contact = { answeredMs: 120, steadyFromMs: 150 };
  expect([voter.sendAnswers(120), voter.nextDeadlineMs]).toEqual([[], 150]);
  expect(messages(voter.sendAnswers(150))).toHaveLength(1);
});

it('a darkness ends once', () => {
  const voter = aVoter();
  voter.endDarkness('node2', 50);
  expect(voter.darknessOf('node2')).toEqual({ kind: 'never' });
  voter.beginDarkness('node2', 100);
  for (const now of [110, 120]) voter.endDarkness('node2', now);
  expect(voter.darknessOf('node2')).toEqual({ kind: 'ended', sinceMs: 100, untilMs: 110 });
});

it.each([
  [[4], [YES]],
  [[5], []],
  [[5, 4], []],
])('releases up to the revisions %j leave the answers %j', (revisions, answers) => {
  const voter = aVoter();
  const head = { kind: 'unwatch-pulse', from: 'node2', to: 'node1', incarnation: 2 } as const;
  for (const requestId of revisions) voter.release({ ...head, requestId }, true);
  voter.beginDarkness('node2', 100);
  voter.polled(POLL);
  expect(messages(voter.sendAnswers(100))).toEqual(answers);
});

it('a question about an earlier daemon is not answered for its successor', () => {
  const voter = aVoter();
  voter.polled(POLL);
  voter.meet('node2');
  voter.heard('node2', PROMISE, 50);
  voter.beginDarkness('node2', 150);
  expect(voter.sendAnswers(150)).toEqual([]);
});

it('one of five servers answers when it has heard two others for a detection time', () => {
  const contacts: Readonly<Record<string, Contact>> = {
    node2: { kind: 'lost' },
    node3: { kind: 'regained', atMs: 60 },
    node4: { kind: 'regained', atMs: 90 },
  };
  const voter = new PulseVoter(aNode({ witness: { isVoter: false } }), {
    servers: ['node1', 'node2', 'node3', 'node4', 'node5'],
    terms: PROMISE.terms,
    contactWith: (node) => contacts[node] ?? { kind: 'never-lost' },
  });
  voter.meet('node2');
  voter.heard('node2', PROMISE, 0);
  voter.polled(POLL);
  voter.beginDarkness('node2', 100);
  const dueMs = 60 + TIMEOUTS.detectionMs;
  expect([voter.sendAnswers(100), voter.nextDeadlineMs]).toEqual([[], dueMs]);
  expect(messages(voter.sendAnswers(dueMs))).toEqual([YES]);
});

it('the only voter needs to hear no other node', () => {
  const voter = aVoter({ isVoter: false }, ['node1']);
  voter.polled(POLL);
  voter.beginDarkness('node2', 100);
  expect(messages(voter.sendAnswers(100))).toEqual([YES]);
});
