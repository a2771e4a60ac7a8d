/** The states of node1 as an owner among three servers. `pulse-watch.test.ts` has both roles together. */
import { expect, it } from 'vitest';
import { PulseOwner } from '../../../src/daemon/detector/pulse-owner.ts';
import type { OldestRequest } from '../../../src/lease/node-lease.ts';
import { aNode, TIMEOUTS } from '../a-node.ts';

const QUORUM = { servers: ['node1', 'node2', 'node3'], tooMany: 2, terms: '100/3' };
const ALONE = { kind: 'alone' };

/** Both peers answer from 0 ms on. */
function anOwner(oldestRequest: OldestRequest = { kind: 'none' }): PulseOwner {
  const lease = { oldestRequest, isExtended: false };
  const node = aNode({ lease, groups: { isCaughtUp: true }, witness: { isVoter: false } });
  const owner = new PulseOwner(node, QUORUM);
  for (const number of [2, 3]) {
    owner.meet(`node${number}`, number, 0);
    owner.changeLevel(`node${number}`, 'answers', 0);
  }
  return owner;
}

/** node2 confirms the first withdrawal. */
function release(owner: PulseOwner, now: number) {
  const head = { from: 'node2', to: 'node1', incarnation: 7, requestId: 1 };
  return owner.released({ kind: 'pulse-unwatched', ...head, wasReported: false }, now);
}

it.each<[OldestRequest, boolean]>([
  [{ kind: 'none' }, false],
  [{ kind: 'inherited' }, true],
  [{ kind: 'made', atMs: 200 }, true],
  [{ kind: 'made', atMs: 201 }, false],
])('a loss that ended at 200 ms, against the request %j, counts: %s', (request, counts) => {
  const owner = anOwner(request);
  owner.changeLevel('node2', 'lost', 100);
  owner.changeLevel('node2', 'answers', 200);
  expect(owner.changeLevel('node3', 'lost', 300).some(({ kind }) => kind === 'alone')).toBe(counts);
});

it('a new daemon of a lost peer ends the loss, but the loss still counts', () => {
  const owner = anOwner({ kind: 'made', atMs: 50 });
  owner.changeLevel('node2', 'lost', 100);
  owner.meet('node2', 22, 200);
  expect(owner.hasLost('node2')).toBe(false);
  expect(owner.changeLevel('node3', 'lost', 300)).toContainEqual(ALONE);
});

it('neither a late echo nor a mark ends a loss', () => {
  const owner = anOwner();
  owner.changeLevel('node2', 'lost', 100);
  owner.changeLevel('node2', 'late', 110);
  owner.marked('node2', 120);
  expect(owner.hasLost('node2')).toBe(true);
});

it('a release ends the loss once, and the owner goes on without that pulse', () => {
  const owner = anOwner();
  owner.changeLevel('node2', 'lost', 100);
  expect(release(owner, 110)).toEqual([{ kind: 'peer-reached', wasLost: true }]);
  expect(release(owner, 120)).toEqual([]);
  expect([owner.hasLost('node2'), owner.lacksPulseOf('node2')]).toEqual([false, true]);
});

it('a loss during the probation starts the probation again', () => {
  const owner = anOwner();
  owner.changeLevel('node2', 'late', 80);
  release(owner, 90);
  for (const now of [100, 120]) {
    owner.changeLevel('node2', 'lost', now);
    owner.changeLevel('node2', 'answers', now + 10);
  }
  const watchedAt = (now: number) => {
    owner.reviewAll(now);
    return owner.promise.pulse?.watches;
  };
  const endMs = 130 + TIMEOUTS.heartbeatMs;
  expect([endMs - 1, endMs].map(watchedAt)).toEqual([[3], [2, 3]]);
});

it.each([
  ['late', [2, 3]],
  ['dark', [3]],
] as const)(
  'after a release, a peer that was %s and answers again leaves promises to %j',
  (level, watches) => {
    const owner = anOwner();
    owner.changeLevel('node2', 'late', 80);
    release(owner, 90);
    owner.changeLevel('node2', level, 100);
    expect(owner.answers('node2')).toBe(false);
    owner.changeLevel('node2', 'answers', 110);
    expect(owner.answers('node2')).toBe(true);
    expect(owner.promise.pulse?.watches).toEqual(watches);
  },
);

it('a peer that has refused connections gets the promise again after its next heartbeat', () => {
  const owner = anOwner();
  owner.refused('node2', 0);
  expect(owner.reviewAll(TIMEOUTS.detectionMs)).toEqual([]);
  expect(owner.promise.pulse?.watches).toEqual([3]);
  owner.heard('node2');
  owner.reviewAll(TIMEOUTS.detectionMs + 1);
  expect(owner.promise.pulse?.watches).toEqual([2, 3]);
});

it('a peer that is forgotten no longer counts as lost', () => {
  const owner = anOwner();
  owner.changeLevel('node2', 'lost', 100);
  owner.forget('node2');
  expect(owner.hasLost('node2')).toBe(false);
  expect(owner.changeLevel('node3', 'lost', 200).map(({ kind }) => kind)).toEqual([
    'send',
    'pulse-late',
  ]);
});

it.each<[string, (owner: PulseOwner) => void]>([
  ['a pause of the pings', (owner) => owner.stopPinging('node2')],
  ['a refused connection', (owner) => owner.refused('node2', 100 - TIMEOUTS.detectionMs)],
])('%s does not spare an unsteady peer its probation', (_, disturb) => {
  const owner = anOwner();
  owner.changeLevel('node2', 'late', 80);
  release(owner, 90);
  owner.changeLevel('node2', 'dark', 100);
  disturb(owner);
  owner.changeLevel('node2', 'answers', 110);
  owner.heard('node2');
  owner.reviewAll(111);
  expect(owner.promise.pulse?.watches).toEqual([3]);
});
