/** Groups join and leave a common lease, and the leader and the guardian hear only the changes. */
import { expect, it } from 'vitest';
import { OwnerLease } from '../../../src/lease/owner-lease.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { CommonLease } from '../../../src/node/owner/common-lease.ts';
import { aNode, ofKind, TIMES } from '../a-node.ts';

const SERVES_MS = TIMES.leaseMs - TIMES.teardownMs;

function calmLease(group: string, askedMs: number): OwnerLease {
  const lease = new OwnerLease(group, 5, TIMES, askedMs);
  lease.step({ kind: 'begin' }, askedMs);
  lease.step({ kind: 'granted', requestId: 1, terms: TIMES }, askedMs);
  lease.step({ kind: 'armed', requestId: 1 }, askedMs);
  return lease;
}

/** a and b have a common lease, which was renewed at 100. */
function twoGroups() {
  const node = aNode();
  const [a, b] = [calmLease('a', 0), calmLease('b', 0)];
  const common = new CommonLease(node, 1, [a, b], 0);
  const ask = (now: number) =>
    assertDefined(ofKind(common.step({ kind: 'heartbeat-due' }, now), 'ask-lease')[0], 'a request');
  const grant = ({ group, epoch, requestId }: ReturnType<typeof ask>, now: number) => {
    const answer = { kind: 'granted', requestId, terms: TIMES } as const;
    const effects = common.step({ kind: 'lease-answer', group, epoch, answer, waitMs: null }, now);
    common.step({ kind: 'common-armed', number: 1, requestId, isRefused: false }, now);
    const { subjects, joined } = assertDefined(ofKind(effects, 'arm-common')[0], 'new deadlines');
    return { subjects, joined };
  };
  grant(ask(100), 100);
  return { node, common, a, b, ask, grant };
}

it('a group that leaves gets no later grant, though the request is older', () => {
  const { common, a, b, ask, grant } = twoGroups();
  const request = ask(200);
  expect(common.release('a')).toEqual({ kind: 'leave-common', group: 'a', epoch: 5 });
  grant(request, 210);
  expect([a.endMs, b.endMs]).toEqual([100 + SERVES_MS, 200 + SERVES_MS]);
  expect(ask(300).list).toEqual({ commonChange: { since: 1, joined: [], left: ['a'] } });
});

it('a change is repeated until the leader confirms it, and the guardian gets it once', () => {
  const { common, ask, grant } = twoGroups();
  const c = calmLease('c', 100);
  expect(common.admit(c, 150)).toBe(true);
  const change = { epoch: 2, list: { commonChange: { since: 1, joined: [['c', 5]], left: [] } } };
  const requests = [ask(200), ask(300)];
  expect(requests).toMatchObject([change, change]);
  expect(requests.map((request) => grant(request, 310))).toEqual([{ joined: [['c', 5]] }, {}]);
  expect(c.endMs).toBe(300 + SERVES_MS);
  expect(ask(400).list).toEqual({});
});

it('a new leader gets the whole list', () => {
  const { node, common, ask } = twoGroups();
  common.release('a');
  node.raft.term += 1;
  expect(ask(200).list).toEqual({ common: [['b', 5]] });
});

it('a group gains no grant that was asked before it joined', () => {
  const { common, ask } = twoGroups();
  expect(common.admit(calmLease('older', 99), 150)).toBe(false);
  ask(200);
  expect(common.admit(calmLease('newer', 200), 210)).toBe(false);
});
