/** When a server asks its witness, and what Raft gets back. */
import { describe, expect, it } from 'vitest';
import { witnessName } from '../../../src/raft/witness/voter.ts';
import { ofKind, TIMEOUTS } from '../a-node.ts';
import { aServer, LAST, RECORD, Server, TERM, votersOf, WITNESS } from '../raft/a-server.ts';

const LOOK_MS = TIMEOUTS.preflightIntervalMs;
const SILENT_MS = TIMEOUTS.electionTimeoutMs / 2;

/** It serves a group. n2 has not answered for half an election timeout. */
function aLoneLeader(): Server {
  const server = aServer('leader');
  server.running = 'serving';
  server.now += SILENT_MS;
  return server;
}

describe('a leader whose other server answers', () => {
  it('keeps its rounds from the witness', () => {
    const server = aServer('leader');
    server.round();
    expect(server.settle(SILENT_MS - 1)).toEqual([]);
  });

  it('notes once at the witness what both servers have committed', () => {
    const server = aServer('leader');
    const look = (afterMs: number) => {
      server.now += afterMs;
      server.hearFollower();
      server.round();
      return server.settle();
    };
    expect([look(1), look(LOOK_MS), look(LOOK_MS)]).toEqual([[], ['swap'], ['read']]);
    expect(server.record).toMatchObject({ signed: LAST, countedBy: null });
    expect(server.replies).toEqual([]);
  });

  it('asks the witness at once when its last connection is lost', () => {
    const server = aServer('leader');
    server.running = 'serving';
    server.step({ kind: 'alone' });
    server.round();
    expect(server.settle()).toEqual(['swap']);
  });

  it.each([
    ['the other server', 'n2', ['swap']],
    ['a node without a vote', 'n3', []],
  ])(
    'asks the witness at once only if the late pulse is that of a server: %s',
    (_, node, asked) => {
      const server = aServer('leader');
      server.running = 'serving';
      server.step({ kind: 'pulse-late', node });
      server.round();
      expect(server.settle()).toEqual(asked);
    },
  );

  it('notes nothing at the witness while the other server lacks the last entry', () => {
    const server = aServer('leader');
    server.now += LOOK_MS;
    server.hearFollower(LAST.index - 1);
    server.round();
    expect(server.settle()).toEqual(['read']);
  });

  it('reads a record that it has never seen before it notes anything there', () => {
    const server = new Server();
    server.become('leader');
    server.now += 1;
    server.hearFollower();
    server.round();
    expect(server.settle()).toEqual(['read']);
  });
});

describe('a leader whose other server is silent', () => {
  it('gives Raft the acknowledgement only after the swap', () => {
    const server = aLoneLeader();
    server.round(5);
    server.turn();
    expect(server.replies).toEqual([]);
    server.answer();
    expect(server.record).toMatchObject({ term: TERM, signed: LAST, countedBy: 'n1' });
    expect(server.replies).toMatchObject([{ from: WITNESS, matchIndex: 10, readId: 5 }]);
    expect(ofKind(server.effects, 'isolated')).toEqual([]);
    expect(server.settle()).toEqual([]);
  });

  it('sends only the newest round after a slow swap', () => {
    const server = aLoneLeader();
    for (const readId of [1, 2, 3]) {
      server.round(readId);
      server.turn();
    }
    server.answer();
    server.settle();
    expect(server.replies).toMatchObject([{ readId: 1 }, { readId: 3 }]);
  });

  it('voids its leases before Raft learns that the witness has elected the other server', () => {
    const server = aLoneLeader();
    server.record = { ...RECORD, sequence: 1, term: TERM + 1, votedFor: 'n2' };
    server.round();
    expect(server.settle()).toEqual(['swap', 'read']);
    expect(server.effects.slice(-2)).toMatchObject([{ kind: 'isolated' }, { kind: 'raft' }]);
    expect(server.replies).toMatchObject([{ term: TERM + 1, matchIndex: 0 }]);
  });

  it('releases the witness only after the other server has answered a later round', () => {
    const server = aLoneLeader();
    server.round();
    server.settle();
    const roundAfter = (ms: number) => {
      server.now += ms;
      server.hearFollower();
      server.round();
      server.settle();
      return server.record?.countedBy;
    };
    expect([roundAfter(0), roundAfter(1)]).toEqual(['n1', null]);
  });

  it('tries a release that fails only once in a round', () => {
    const server = aLoneLeader();
    server.round();
    server.settle();
    server.now += 1;
    server.hearFollower();
    server.isStoreDown = true;
    server.round();
    expect([server.settle(), server.settle()]).toEqual([['swap'], []]);
  });

  it('keeps its waiting round when Raft sends the witness a message that it cannot take', () => {
    const server = aLoneLeader();
    server.round(5);
    const message = { kind: 'timeout-now', from: 'n1', to: WITNESS, term: TERM } as const;
    server.step({ kind: 'send-raft', message });
    server.settle();
    expect(server.replies).toMatchObject([{ readId: 5 }]);
  });

  it('still gives Raft the answer to a round if it has stepped down meanwhile', () => {
    const server = aLoneLeader();
    server.round(5);
    server.turn();
    server.become('follower');
    server.answer();
    expect(server.replies).toMatchObject([{ readId: 5 }]);
  });

  it('drops its waiting round when it steps down', () => {
    const server = aServer('leader');
    server.round();
    server.become('follower');
    expect(server.settle()).toEqual([]);
  });
});

describe('a candidate', () => {
  it('gets a vote that the store holds', () => {
    const server = aServer('candidate');
    server.campaign('vote');
    server.settle();
    expect(server.record).toMatchObject({ term: TERM + 1, votedFor: 'n1' });
    expect(server.replies).toMatchObject([{ kind: 'vote-reply', granted: true }]);
    expect(ofKind(server.effects, 'isolated')).toEqual([]);
  });

  it('keeps a request for a vote that Raft sent before it announced the new role', () => {
    const server = aServer('follower');
    server.campaign('vote');
    server.become('candidate');
    server.settle();
    expect(server.replies).toMatchObject([{ kind: 'vote-reply', granted: true }]);
  });

  it('leaves a leader alone until the record has stood still for an election timeout', () => {
    const server = aServer('follower');
    server.record = { ...RECORD, sequence: 1, countedBy: 'n2' };
    const leaders = [0, TIMEOUTS.electionTimeoutMs - 1, 1].map((afterMs) => {
      server.campaign('pre-vote');
      server.settle(afterMs);
      return server.link.activeLeader;
    });
    expect(leaders).toEqual(['n2', 'n2', null]);
    expect(server.replies).toMatchObject([false, false, true].map((granted) => ({ granted })));
  });
});

describe('a record with a signed entry that this server lacks', () => {
  function finding(server: Server, term: number): Server {
    server.record = { ...RECORD, sequence: 1, term, signed: { index: 11, term } };
    server.settle(LOOK_MS);
    server.settle(LOOK_MS);
    return server;
  }

  it('is forged if this server leads in that term, and is marked as void', () => {
    const { link, record, reports } = finding(aServer('leader'), TERM);
    expect([link.isLost, link.healthyVoter, record?.generation]).toEqual([true, null, null]);
    expect(reports).toEqual(['WITNESS_RECORD_LOST']);
  });

  it.each([
    ['a follower', 'follower', TERM],
    ['a leader of an older term', 'leader', TERM + 1],
  ] as const)('shows %s only that it is behind', (_, role, term) => {
    const { link, record } = finding(aServer(role), term);
    expect([link.isAhead, link.isLost, record?.generation]).toEqual([true, false, 'g1']);
  });
});

describe('an idle server', () => {
  it('reads the record at intervals, and at once when the members change', () => {
    const server = aServer('follower');
    expect([server.settle(LOOK_MS - 1), server.settle(1)]).toEqual([[], ['read']]);
    server.step({ kind: 'admit', members: [], guests: { invited: [], removed: [] } });
    expect(server.settle()).toEqual(['read']);
    expect([server.link.healthyVoter, server.link.isAhead]).toEqual([WITNESS, false]);
  });

  it.each([
    ['a prompt answer', 0, 0],
    ['a late answer', TIMEOUTS.detectionMs / 2, TIMEOUTS.detectionMs / 2],
    ['a very late answer', 3 * TIMEOUTS.heartbeatMs, 2 * TIMEOUTS.heartbeatMs],
  ])('knows when the way to the witness is steady after %s', (_, lateMs, doubtMs) => {
    const server = aServer('follower');
    server.now += LOOK_MS;
    server.turn();
    server.now += lateMs;
    server.answer();
    const { now } = server;
    expect(server.link.contact).toEqual({ answeredMs: now, steadyFromMs: now + doubtMs });
  });

  it('takes a failure for no contact, and the next answer for a late one', () => {
    const server = aServer('follower');
    const before = server.link.contact;
    server.isStoreDown = true;
    server.settle(LOOK_MS);
    expect(server.link.contact).toEqual(before);
    const isSilentAfter = (ms: number) => server.link.isSilent(server.now + ms);
    expect([0, LOOK_MS].map(isSilentAfter)).toEqual([false, true]);
    server.isStoreDown = false;
    server.settle(LOOK_MS);
    expect(server.link.contact.steadyFromMs).toBe(server.now + 2 * TIMEOUTS.heartbeatMs);
    expect(isSilentAfter(LOOK_MS)).toBe(false);
  });

  it.each([
    ['for the first time in a while', TIMEOUTS.silenceMs, false],
    ['again', TIMEOUTS.silenceMs - 1, true],
  ])('judges a short delay when the other server is dark %s', (_, afterMs, isSilent) => {
    const server = aServer('follower');
    server.step({ kind: 'dark', node: 'n2', silentMs: TIMEOUTS.detectionMs });
    server.settle();
    server.now += afterMs;
    server.step({ kind: 'dark', node: 'n2', silentMs: TIMEOUTS.detectionMs });
    server.turn();
    expect(server.link.isSilent(server.now + TIMEOUTS.heartbeatMs + 1)).toBe(isSilent);
  });

  it('takes two late answers for a slow witness, until the other server becomes dark', () => {
    const server = aServer('follower');
    const lateMs = 3 * TIMEOUTS.heartbeatMs;
    const isSilentBeforeAnswer = () => {
      server.turn(LOOK_MS);
      server.now += lateMs;
      const isSilent = server.link.isSilent(server.now);
      server.answer();
      return isSilent;
    };
    expect([1, 2, 3].map(isSilentBeforeAnswer)).toEqual([true, true, false]);
    server.step({ kind: 'dark', node: 'n2', silentMs: TIMEOUTS.detectionMs });
    expect(isSilentBeforeAnswer()).toBe(true);
  });

  it.each([false, true])(
    'forgets a failure from before the late pulse (retried: %s)',
    (retried) => {
      const server = aServer('follower');
      server.isStoreDown = true;
      server.settle(LOOK_MS);
      server.isStoreDown = false;
      if (retried) server.settle(TIMEOUTS.heartbeatMs);
      server.now += 1;
      server.step({ kind: 'pulse-late', node: 'n2' });
      server.settle();
      expect(server.link.contact).toEqual({ answeredMs: server.now, steadyFromMs: server.now });
    },
  );

  it('repeats a failed read soon, and reports the third failure once', () => {
    const server = aServer('follower');
    server.isStoreDown = true;
    server.settle(LOOK_MS);
    server.settle(TIMEOUTS.heartbeatMs);
    expect([server.reports, server.link.healthyVoter]).toEqual([[], WITNESS]);
    server.settle(TIMEOUTS.heartbeatMs);
    expect([server.reports, server.link.healthyVoter]).toEqual([['WITNESS_UNREACHABLE'], null]);
    expect([server.settle(LOOK_MS - 1), server.settle(1)]).toEqual([[], ['read']]);
    server.isStoreDown = false;
    server.settle(LOOK_MS);
    expect(server.reports).toEqual(['WITNESS_UNREACHABLE', null]);
  });

  it.each([
    [TIMEOUTS.checkQuorumMs, []],
    [TIMEOUTS.checkQuorumMs + 1, ['WITNESS_UNREACHABLE']],
  ])(
    'reports a witness that is too slow for a lone leader: three answers after %i ms',
    (ms, reports) => {
      const server = aServer('follower');
      for (const _ of [1, 2, 3]) {
        server.turn(LOOK_MS);
        server.now += ms;
        server.answer();
      }
      expect(server.reports).toEqual(reports);
    },
  );

  it('logs a warning when the witness fails, and a note when it is back', () => {
    const server = aServer('follower');
    for (const isStoreDown of [true, true, true, false]) {
      server.isStoreDown = isStoreDown;
      server.settle(LOOK_MS);
    }
    expect(ofKind(server.effects, 'log')).toMatchObject([
      { level: 'warn', facts: { code: 'WITNESS_UNREACHABLE' } },
      { level: 'info', text: 'the witness answers again' },
    ]);
  });

  it('lets a command be slow only while the servers hear each other', () => {
    const server = aServer('follower');
    const mayBeSlow = () => server.link.mayBeSlow(server.now);
    expect(mayBeSlow()).toBe(false);
    server.turn(LOOK_MS);
    expect(mayBeSlow()).toBe(true);
    server.other.silentMs = SILENT_MS;
    expect(mayBeSlow()).toBe(false);
  });

  it('only reads as a follower that loses the other server: when it is late, and when it is dark', () => {
    const server = aServer('follower');
    server.step({ kind: 'pulse-late', node: 'n2' });
    expect(server.settle()).toEqual(['read']);
    server.step({ kind: 'alone' });
    expect(server.settle()).toEqual([]);
    server.step({ kind: 'dark', node: 'n2', silentMs: TIMEOUTS.detectionMs });
    expect(server.settle()).toEqual(['read']);
    expect(server.effects.map(({ kind }) => kind)).toEqual(['ask-witness', 'ask-witness']);
  });

  it('knows that the witness votes, but is not behind a record that it has not read', () => {
    const server = new Server();
    server.turn();
    expect([server.link.isVoter, server.link.isAhead]).toEqual([true, false]);
  });

  it('reports no failures that have a success between them', () => {
    const server = aServer('follower');
    for (const isStoreDown of [true, true, false, true, true]) {
      server.isStoreDown = isStoreDown;
      server.settle(LOOK_MS);
    }
    expect(server.reports).toEqual([]);
  });

  it('reports a voter whose store is blank, and writes nothing there', () => {
    const server = aServer('leader');
    server.record = null;
    expect(server.settle(LOOK_MS)).toEqual(['read']);
    expect([server.reports, server.link.isLost]).toEqual([['WITNESS_RECORD_LOST'], true]);
  });
});

describe('a change of the witness', () => {
  const OTHER = witnessName({ generation: 'g2', address: 'host:7401' });
  const opened = ({ effects }: Server) =>
    ofKind(effects, 'use-witness').map((effect) => effect.address);

  it('reaches the store only when the old voter has left the configuration', () => {
    const server = aServer('follower');
    server.replica.state = { ...server.replica.state, witness: 'host:7401' };
    server.settle();
    expect(opened(server)).toEqual([]);
    server.raft.configuration = votersOf('n1', 'n2');
    expect(server.settle()).toEqual(['read']);
    server.replica.state = { ...server.replica.state, witness: null };
    expect(server.settle(LOOK_MS)).toEqual([]);
    expect([opened(server), server.link.isVoter]).toEqual([['host:7401', null], false]);
  });

  it('lets the old voter answer until it has left the configuration', () => {
    const server = aLoneLeader();
    server.replica.state = { ...server.replica.state, witness: 'host:7401' };
    server.round(5);
    server.turn();
    server.turn();
    server.answer();
    expect(server.replies).toMatchObject([{ readId: 5 }]);
  });

  it('makes the answer of the old witness worthless', () => {
    const server = aLoneLeader();
    server.round();
    server.turn();
    server.raft.configuration = votersOf('n1', 'n2', OTHER);
    server.turn();
    expect(() => server.answer()).not.toThrow();
    expect([server.replies, server.link.record, server.link.isLost]).toEqual([[], null, false]);
    server.record = { ...RECORD, generation: 'g2' };
    expect([server.settle(), server.link.healthyVoter]).toEqual([['read'], OTHER]);
  });

  it('gives the new witness no round that was meant for the old one', () => {
    const server = aLoneLeader();
    server.round();
    server.raft.configuration = votersOf('n1', 'n2', OTHER);
    server.record = { ...RECORD, generation: 'g2' };
    expect([server.settle(), server.replies]).toEqual([['read'], []]);
  });

  it('ends the problem of the old witness, and gives the new one three attempts', () => {
    const server = aServer('follower');
    server.isStoreDown = true;
    for (const _ of [1, 2, 3]) server.settle(LOOK_MS);
    server.raft.configuration = votersOf('n1', 'n2', OTHER);
    expect([server.settle(), server.link.problem]).toEqual([['read'], null]);
  });
});
