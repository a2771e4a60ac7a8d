/** Commands on their way to a leader that may change or be missing. */
import { describe, expect, it } from 'vitest';
import { decodeEnvelope } from '../../../src/cluster/codec.ts';
import type { Command } from '../../../src/cluster/command.ts';
import { MINIMUM_LEVEL } from '../../../src/cluster/level.ts';
import { BASE_LEVEL } from '../../../src/cluster/upgrade/levels.ts';
import type { Asker, Effect } from '../../../src/daemon/effects.ts';
import { Proposals, type ProposalsEvent } from '../../../src/daemon/raft/proposals.ts';
import { applyAll, serving } from '../../cluster/a-cluster.ts';
import { groupNamed } from '../a-group.ts';
import { aNode, applied, elect, messages, OPERATOR, ofKind, TURN_ENDED } from '../a-node.ts';

const STANDBY: Command = {
  kind: 'set-mode',
  subject: { kind: 'cluster' },
  mode: 'standby',
  by: 'test',
};
const PLANNER = { kind: 'planner', key: 'k', term: 1 } as const;
const INVITE = { kind: 'invite', peerId: 'key', node: null, role: 'voter', by: 'op' } as const;

const RAISE: Command = { kind: 'set-level', level: MINIMUM_LEVEL };

function aProposer(leader: string | null = 'node1', level = MINIMUM_LEVEL) {
  const state = applyAll({ ...serving, level }, { ...INVITE, expiresAtMs: TURN_ENDED.wallMs });
  const node = aNode({ raft: { leader }, replica: { state }, witness: { isVoter: false } });
  const proposals = new Proposals(node);
  const effects: Effect[] = [];
  const step = (event: ProposalsEvent, now = 0) => effects.push(...proposals.step(event, now));
  return {
    proposals,
    step,
    submit: (deadlineMs = Infinity, asker: Asker = OPERATOR, command: Command = STANDBY) =>
      step({ kind: 'submit', command, asker, deadlineMs }),
    receive: (from: string, requestId: number, command: Command = STANDBY) =>
      step({ kind: 'propose', from, to: 'node1', requestId, incarnation: 3, command }),
    endTurn: (now: number) => step(TURN_ENDED, now),
    elect: (next: string) => step(elect(node, next)),
    raise: () => {
      const after = applyAll(state, RAISE);
      Object.assign(node.replica, { state: after });
      step(applied({ before: state, after }));
    },
    sent: () => messages(effects),
    outcomes: () => ofKind(effects, 'settled').map(({ outcome }) => outcome),
    /** The request ids of the entries that went to Raft. */
    logged: () =>
      ofKind(effects, 'raft').map(({ event }) => {
        const decoded = event.kind === 'propose' ? decodeEnvelope(event.data) : null;
        return decoded?.ok ? decoded.value.requestId : null;
      }),
  };
}

describe('below the minimum level', () => {
  it('a leader appends only the rise, and the waiting commands at once after it', () => {
    const proposer = aProposer('node1', BASE_LEVEL);
    proposer.submit();
    proposer.receive('node2', 8);
    proposer.receive('node2', 9, RAISE);
    proposer.endTurn(0);
    expect([proposer.logged(), proposer.sent(), proposer.outcomes()]).toEqual([[9], [], []]);
    proposer.raise();
    proposer.endTurn(1);
    expect(proposer.logged()).toEqual([9, 1]);
  });

  it('a follower sends only the rise, because an older leader would refuse newer commands', () => {
    const proposer = aProposer('node2', BASE_LEVEL);
    proposer.submit();
    proposer.submit(Infinity, { kind: 'owner' }, RAISE);
    proposer.endTurn(0);
    expect(proposer.sent()).toMatchObject([{ command: RAISE }]);
  });
});

describe('a command of this node', () => {
  it('is put into its own log once, however long the commit takes', () => {
    const proposer = aProposer();
    proposer.submit();
    for (const now of [0, 500, 1_000]) proposer.endTurn(now);
    expect(proposer.logged()).toEqual([1]);
  });

  it('goes to the next leader, and is settled once, by the first copy that is applied', () => {
    const proposer = aProposer('node2');
    proposer.submit();
    proposer.endTurn(0);
    proposer.elect('node3');
    proposer.endTurn(1);
    expect(proposer.sent().map(({ to }) => to)).toEqual(['node2', 'node3']);
    const envelope = { origin: 'node1', incarnation: 7, requestId: 1, command: STANDBY };
    proposer.step(applied({ envelope }));
    proposer.step(applied({ envelope, outcome: { ok: false, code: 'STALE_EPOCH', detail: '' } }));
    expect(proposer.outcomes()).toEqual([{ ok: true, epoch: null }]);
  });

  it('gets a new id after a snapshot, because the leader may have seen the old one applied', () => {
    const proposer = aProposer('node2');
    proposer.submit();
    proposer.endTurn(0);
    const meta = { index: 9, term: 1, configuration: { voters: [], outgoing: [], learners: [] } };
    proposer.step({ kind: 'restore', meta, state: new Uint8Array() });
    proposer.endTurn(1);
    expect(proposer.sent().map(({ requestId }) => requestId)).toEqual([1, 2]);
  });

  it('is given up at its deadline, with an unknown result', () => {
    const proposer = aProposer(null);
    proposer.submit(50);
    proposer.endTurn(10);
    proposer.endTurn(60);
    expect(proposer.outcomes()).toEqual([null]);
    expect(proposer.proposals.idle).toBe(true);
  });

  it('that the core refused among others that it took is tried again, and the others are not', () => {
    const proposer = aProposer();
    proposer.submit();
    proposer.submit();
    proposer.endTurn(0);
    proposer.step({ kind: 'proposal-rejected', proposalId: 2, code: 'TOO_MANY_UNCOMMITTED' });
    proposer.endTurn(500);
    expect(proposer.logged()).toEqual([1, 2, 2]);
  });

  it('is refused when too many wait', () => {
    const proposer = aProposer(null);
    for (let i = 0; i <= 1_024; i += 1) proposer.submit(50);
    expect(proposer.outcomes()).toMatchObject([{ code: 'TOO_MANY_UNCOMMITTED' }]);
  });
});

describe('a report of an owner', () => {
  it('waits for room when too many wait, and keeps its place in the order', () => {
    const proposer = aProposer('node2');
    const report = (by: string) => proposer.submit(Infinity, { kind: 'owner' }, { ...STANDBY, by });
    for (let i = 0; i < 1_024; i += 1) proposer.submit(50);
    report('first');
    proposer.endTurn(0);
    expect([proposer.outcomes(), proposer.sent().length]).toEqual([[], 1_024]);
    proposer.endTurn(50);
    expect([proposer.proposals.idle, proposer.proposals.nextDeadlineMs]).toEqual([false, 0]);
    report('second');
    proposer.endTurn(51);
    expect(proposer.sent().slice(1_024)).toMatchObject([
      { command: { by: 'first' } },
      { command: { by: 'second' } },
    ]);
  });
});

describe('a command of the planner', () => {
  it.each(['node2', 'node1'])('ends with its term, when %s leads the next one', (next) => {
    const proposer = aProposer();
    proposer.submit(1_000, PLANNER);
    proposer.endTurn(0);
    proposer.elect(next);
    proposer.endTurn(1);
    proposer.elect('node1');
    proposer.endTurn(2);
    expect([proposer.outcomes(), proposer.sent(), proposer.logged()]).toEqual([[null], [], [1]]);
  });

  it('is not given up while it stands in the log', () => {
    const proposer = aProposer();
    proposer.submit(50, PLANNER);
    proposer.endTurn(0);
    proposer.endTurn(60);
    expect(proposer.outcomes()).toEqual([]);
  });

  it('is refused, not unknown, when the core never took it', () => {
    const proposer = aProposer();
    proposer.submit(50, PLANNER);
    proposer.endTurn(60);
    expect(proposer.outcomes()).toMatchObject([{ ok: false }]);
  });
});

describe('a command that another node forwards', () => {
  it('is logged once, though it arrives again and again', () => {
    const proposer = aProposer();
    for (const now of [0, 1]) {
      proposer.receive('node2', 5);
      proposer.endTurn(now);
    }
    expect(proposer.logged()).toEqual([5]);
  });

  it('is not taken up again when a copy of it comes long after it was applied', () => {
    const proposer = aProposer('node2');
    proposer.step(
      applied({ envelope: { origin: 'node2', incarnation: 3, requestId: 5, command: STANDBY } }),
    );
    proposer.elect('node1');
    proposer.receive('node2', 5);
    proposer.endTurn(9_000);
    expect(proposer.logged()).toEqual([]);
  });

  const evidence = { kind: 'boot', observer: 'node3', perInterconnectMs: {}, detail: '' } as const;
  const guard = { group: 'g', expectedEpoch: 1, node: 'node3', reason: 'boot' } as const;
  it.each<[string, string, Command]>([
    ['by a follower', 'node2', STANDBY],
    [
      'if it assigns',
      'node1',
      { kind: 'assign', ...guard, evidence, leaseRemainderMs: 0, timings: [] },
    ],
    ['if it recovers', 'node1', { kind: 'recover', survivors: ['node2'], epochJump: 1, by: 'x' }],
  ])('is refused %s', (_name, leader, command) => {
    const proposer = aProposer(leader);
    proposer.receive('node3', 1, command);
    proposer.endTurn(0);
    expect(proposer.sent()).toMatchObject([{ kind: 'propose-refused', code: 'NOT_LEADER' }]);
    expect(proposer.logged()).toEqual([]);
  });
});

describe('an objection of the leader', () => {
  const member = { node: 'n', number: 9, peerId: 'peer', addresses: {} };
  const LATE: Command = { kind: 'admit-member', member, invitation: 'key' };
  const refusal = { code: 'INVITATION_EXPIRED', detail: 'by the clock of the leader' } as const;

  it('keeps its own command out of the log, and settles it at once', () => {
    const proposer = aProposer();
    proposer.submit(Infinity, OPERATOR, LATE);
    proposer.submit();
    proposer.endTurn(0);
    expect(proposer.outcomes()).toEqual([{ ok: false, ...refusal }]);
    expect(proposer.logged()).toEqual([2]);
  });

  it('goes to the sender, which does not try again', () => {
    const leader = aProposer();
    leader.receive('node2', 5, LATE);
    leader.endTurn(0);
    expect(leader.logged()).toEqual([]);
    expect(leader.sent()).toMatchObject([{ kind: 'propose-refused', ...refusal }]);

    const sender = aProposer('node2');
    sender.submit(Infinity, OPERATOR, LATE);
    sender.endTurn(0);
    const head = { from: 'node2', to: 'node1', requestId: 1, incarnation: 7 };
    sender.step({ kind: 'propose-refused', ...head, ...refusal });
    sender.endTurn(1_000);
    expect(sender.outcomes()).toEqual([{ ok: false, ...refusal }]);
    expect(sender.sent()).toHaveLength(1);
  });
});

it('a command that no frame could carry is refused, and stays out of the log', () => {
  const group = groupNamed('g', ['node1']);
  const parameters = { words: Array.from({ length: 500 }, () => 'x'.repeat(2_100)) };
  const definition = {
    ...group,
    resources: group.resources.map((resource) => ({ ...resource, parameters })),
  };
  const command = { kind: 'define-group', definition, expectedRevision: 0, by: 'test' } as const;
  const proposer = aProposer();
  proposer.receive('node2', 1, command);
  proposer.submit(Infinity, OPERATOR, command);
  proposer.endTurn(0);
  expect(proposer.logged()).toEqual([]);
  const refused = { code: 'COMMAND_TOO_LARGE' };
  expect([...proposer.sent(), ...proposer.outcomes()]).toMatchObject([refused, refused]);
});
