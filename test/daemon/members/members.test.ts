import { describe, expect, test } from 'vitest';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { Members, rankOf } from '../../../src/daemon/members/members.ts';
import type { RaftStatus } from '../../../src/raft/types.ts';
import { applyAll, founded, member } from '../../cluster/a-cluster.ts';
import { aNode, TURN_ENDED } from '../a-node.ts';

function raft(voters: readonly string[], change: Partial<RaftStatus> = {}): RaftStatus {
  return {
    role: 'follower',
    term: 1,
    leader: null,
    votedFor: null,
    commitIndex: 5,
    appliedIndex: 5,
    lastIndex: 5,
    lastTerm: 1,
    firstIndex: 1,
    configuration: { voters, outgoing: [], learners: [] },
    configurationIndex: 4,
    diskStalled: false,
    followers: [],
    transferringTo: null,
    ...change,
  };
}

const LISTED = [3, 1, 2].map(member);
const REFUSED = { kind: 'refusal', code: 'REMOVED', detail: '' } as const;

function contextOn(node: string, state: ClusterState, status: RaftStatus) {
  const raft = { leader: status.leader, membership: () => status };
  return aNode({ config: { node, members: LISTED }, replica: { state }, raft });
}

function membersOn(...where: Parameters<typeof contextOn>): Members {
  const members = new Members(contextOn(...where), []);
  members.step(TURN_ENDED);
  return members;
}

const leaving = applyAll(founded, { kind: 'set-role', node: 'n2', role: 'leaving', by: 'op' });

describe('the rank of a node', () => {
  test('is its place among the voters of the moment, by number', () => {
    expect(membersOn('n3', founded, raft(['n3', 'n2', 'n1'])).rank()).toBe(2);
    expect(membersOn('n3', founded, raft(['n3', 'n2'])).rank()).toBe(1);
    expect(membersOn('n3', founded, raft(['n1', 'n2'])).rank()).toBe(0);
  });

  test('is that of the list while there is no core to ask', () => {
    expect(rankOf('n2', LISTED)).toBe(1);
  });
});

describe('a node was removed', () => {
  test('when it was leaving and is committed out of the configuration', () => {
    expect(membersOn('n2', leaving, raft(['n1', 'n3'])).isRemoved).toBe(true);
    expect(membersOn('n2', leaving, raft(['n1', 'n2', 'n3'])).isRemoved).toBe(false);
    expect(membersOn('n2', leaving, raft(['n1', 'n3'], { commitIndex: 3 })).isRemoved).toBe(false);
  });

  test('when it is struck off the list', () => {
    const gone = applyAll(leaving, { kind: 'remove-member', node: 'n2' });
    expect(membersOn('n2', gone, raft(['n1', 'n3'])).isRemoved).toBe(true);
  });

  test('not while it is about to come in', () => {
    expect(membersOn('n2', founded, raft(['n1', 'n3'])).isRemoved).toBe(false);
    expect(membersOn('n9', founded, raft(['n1', 'n3'])).isRemoved).toBe(false);
    expect(membersOn('n9', founded, raft([])).isRemoved).toBe(false);
  });

  test('when others say so, unless a leader talks to it', () => {
    const told = membersOn('n2', founded, raft(['n1', 'n2', 'n3']));
    told.step(REFUSED);
    expect(told.isRemoved).toBe(true);
    const led = membersOn('n2', founded, raft(['n1', 'n2', 'n3'], { leader: 'n1' }));
    led.step(REFUSED);
    expect(led.isRemoved).toBe(false);
  });
});

test('the mesh hears of a change, and only of a change', () => {
  const node = contextOn('n1', founded, raft(['n1', 'n3']));
  const members = new Members(node, []);
  expect(members.step(TURN_ENDED)).toMatchObject([
    { members: [1, 2, 3].map(member) },
    { kind: 'configuration' },
  ]);
  expect(members.step(TURN_ENDED)).toEqual([]);
  node.replica.state = applyAll(leaving, { kind: 'remove-member', node: 'n2' });
  expect(members.step(TURN_ENDED)).toMatchObject([{ members: [1, 3].map(member) }]);
  expect(members.step(TURN_ENDED)).toEqual([]);
  expect(members.peers).toEqual(['n3']);
});
