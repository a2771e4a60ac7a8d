/** node1 leads three servers, and finds node3 dark at 100 ms. */
import { expect, it } from 'vitest';
import type { Darkness } from '../../../src/daemon/context.ts';
import { DarkPoll } from '../../../src/daemon/detector/dark-poll.ts';
import { heartbeat as heartbeatFrom } from '../../mesh/support/messages.ts';
import { aNode, elect, messages, TIMEOUTS } from '../a-node.ts';

const QUESTION = { incarnation: 7, requestId: 1, node: 'node3', terms: '100/3' };
const NEVER: Darkness = { kind: 'never' };
const DARK = { kind: 'dark', node: 'node3', silentMs: 100 } as const;

function aPoll({ isVoter = false, horizonMs = 0 } = {}) {
  let darkness: Darkness = { kind: 'dark', sinceMs: 100 };
  const endDarkness = (untilMs: number) => {
    darkness = { kind: 'ended', sinceMs: 100, untilMs };
  };
  const servers = ['node1', 'node2', 'node3'];
  const darknessOf = (name: string) => (name === 'node3' ? darkness : NEVER);
  const node = aNode({
    raft: { role: 'leader' },
    witness: { isVoter },
    members: { peers: servers.slice(1) },
    pulse: { servers, tooMany: 2, terms: QUESTION.terms, darknessOf },
  });
  const poll = new DarkPoll(node);
  const asked = messages(poll.step({ ...elect(node, 'node1'), horizonMs }, 100));
  const agree = (from: string, changes = {}) =>
    poll.step({ kind: 'dark-poll-reply', from, to: 'node1', ...QUESTION, ...changes }, 110);
  const commit = (changes: object) => {
    node.replica.state = { ...node.replica.state, ...changes };
  };
  const hear = (now: number) =>
    poll.step({ kind: 'heartbeat', over: 'ic1', heartbeat: heartbeatFrom('node3', 1) }, now);
  return { node, endDarkness, poll, asked, agree, commit, hear };
}

it('two different voters prove that the grants before the question are void', () => {
  const { asked, agree } = aPoll();
  expect(asked).toMatchObject(
    ['node1', 'node2'].map((to) => ({ kind: 'dark-poll', ...QUESTION, to })),
  );
  expect([agree('node1'), agree('node1')]).toEqual([[], []]);
  expect(agree('node2')).toEqual([{ kind: 'lease-voided', node: 'node3', grantsUpToMs: 100 }]);
});

it.each([{ requestId: 0 }, { incarnation: 6 }, { terms: '100/5' }])(
  'an answer to another question does not count: %j',
  (changes) => {
    const { agree } = aPoll();
    expect([agree('node1'), agree('node2', changes)]).toEqual([[], []]);
  },
);

it('a node with an extension keeps its lease', () => {
  const { agree, commit } = aPoll();
  commit({ extensions: { node3: {} } });
  expect([agree('node1'), agree('node2')]).toEqual([[], []]);
});

it('a poll ends with its term', () => {
  const { node, endDarkness, poll, agree } = aPoll();
  endDarkness(105);
  expect(poll.step(elect(node, 'node1'), 105)).toEqual([]);
  expect([agree('node1'), agree('node2')]).toEqual([[], []]);
});

it('only a leader asks', () => {
  const { node, poll } = aPoll();
  expect(poll.step(DARK, 100)).toHaveLength(2);
  Object.assign(node.raft, { role: 'follower' });
  expect(poll.step(DARK, 100)).toEqual([]);
});

it('a server that may have led with the witness in the dark gets no poll', () => {
  expect(aPoll({ isVoter: true, horizonMs: 100 }).asked).toEqual([]);
  expect(aPoll({ isVoter: true, horizonMs: 99 }).asked).not.toEqual([]);
});

it.each([true, false])('a return is reported once, if the silence cost a group: %s', (hasCost) => {
  const { endDarkness, commit, hear } = aPoll();
  if (hasCost) commit({ members: { node3: { losses: [4] } } });
  expect(hear(200)).toEqual([]);
  endDarkness(400);
  const command = { kind: 'returned', node: 'node3', silentMs: 400 };
  expect([...hear(450), ...hear(500)]).toMatchObject(hasCost ? [{ command }] : []);
});

it('a return is reported half a heartbeat after the darkness, and the report is tried for a lease', () => {
  const { endDarkness, commit, hear } = aPoll();
  commit({ members: { node3: { losses: [4] } } });
  endDarkness(400);
  const dueMs = 400 + TIMEOUTS.heartbeatMs / 2;
  expect(hear(dueMs - 1)).toEqual([]);
  expect(hear(dueMs)).toMatchObject([{ deadlineMs: dueMs + TIMEOUTS.leaseMs }]);
});

it('a node that comes back with a new daemon is not reported as only paused', () => {
  const { node, commit, hear } = aPoll();
  commit({ members: { node3: { losses: [4] } } });
  Object.assign(node.pulse, { darknessOf: () => NEVER });
  expect(hear(500)).toEqual([]);
});
