/** Commands on their way to a leader that may change or be missing. */
import { describe, expect, it } from 'vitest';
import { decodeEnvelope } from '../../../src/cluster/codec.ts';
import type { Command } from '../../../src/cluster/command.ts';
import { Proposals, type ProposalsEvent } from '../../../src/daemon/consensus/proposals.ts';
import type { Asker, Effect } from '../../../src/daemon/effects.ts';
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

function aProposer(leader: string | null = 'node1') {
  const state = applyAll(serving, { ...INVITE, expiresAtMs: TURN_ENDED.wallMs });
  const node = aNode({ raft: { leader }, replica: { state } });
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

describe('a command of this node', () => {
  it('is put into its own log once, however long the commit takes', () => {
    const one = aProposer();
    one.submit();
    for (const now of [0, 500, 1_000]) one.endTurn(now);
    expect(one.logged()).toEqual([1]);
  });

  it('goes to the next leader, and is settled once, by the first copy that is applied', () => {
    const one = aProposer('node2');
    one.submit();
    one.endTurn(0);
    one.elect('node3');
    one.endTurn(1);
    expect(one.sent().map(({ to }) => to)).toEqual(['node2', 'node3']);
    const envelope = { origin: 'node1', incarnation: 7, requestId: 1, command: STANDBY };
    one.step(applied({ envelope }));
    one.step(applied({ envelope, outcome: { ok: false, code: 'STALE_EPOCH', detail: '' } }));
    expect(one.outcomes()).toEqual([{ ok: true, epoch: null }]);
  });

  it('gets a new id after a snapshot, because the leader may have seen the old one applied', () => {
    const one = aProposer('node2');
    one.submit();
    one.endTurn(0);
    const meta = { index: 9, term: 1, configuration: { voters: [], outgoing: [], learners: [] } };
    one.step({ kind: 'restore', meta, state: new Uint8Array() });
    one.endTurn(1);
    expect(one.sent().map(({ requestId }) => requestId)).toEqual([1, 2]);
  });

  it('is given up at its deadline, with an unknown result', () => {
    const one = aProposer(null);
    one.submit(50);
    one.endTurn(10);
    one.endTurn(60);
    expect(one.outcomes()).toEqual([null]);
    expect(one.proposals.idle).toBe(true);
  });

  it('that the core refused among others that it took is tried again, and the others are not', () => {
    const one = aProposer();
    one.submit();
    one.submit();
    one.endTurn(0);
    one.step({ kind: 'proposal-rejected', proposalId: 2, code: 'TOO_MANY_UNCOMMITTED' });
    one.endTurn(500);
    expect(one.logged()).toEqual([1, 2, 2]);
  });

  it('is refused when too many wait', () => {
    const one = aProposer(null);
    for (let i = 0; i <= 1_024; i += 1) one.submit(50);
    expect(one.outcomes()).toMatchObject([{ code: 'TOO_MANY_UNCOMMITTED' }]);
  });
});

describe('a report of an owner', () => {
  it('waits for room when too many wait, and keeps its place in the order', () => {
    const one = aProposer('node2');
    const report = (by: string) => one.submit(Infinity, { kind: 'owner' }, { ...STANDBY, by });
    for (let i = 0; i < 1_024; i += 1) one.submit(50);
    report('first');
    one.endTurn(0);
    expect([one.outcomes(), one.sent().length]).toEqual([[], 1_024]);
    one.endTurn(50);
    expect([one.proposals.idle, one.proposals.nextDeadlineMs]).toEqual([false, 0]);
    report('second');
    one.endTurn(51);
    expect(one.sent().slice(1_024)).toMatchObject([
      { command: { by: 'first' } },
      { command: { by: 'second' } },
    ]);
  });
});

describe('a command of the planner', () => {
  it.each(['node2', 'node1'])('ends with its term, when %s leads the next one', (next) => {
    const one = aProposer();
    one.submit(1_000, PLANNER);
    one.endTurn(0);
    one.elect(next);
    one.endTurn(1);
    one.elect('node1');
    one.endTurn(2);
    expect([one.outcomes(), one.sent(), one.logged()]).toEqual([[null], [], [1]]);
  });

  it('is not given up while it stands in the log', () => {
    const one = aProposer();
    one.submit(50, PLANNER);
    one.endTurn(0);
    one.endTurn(60);
    expect(one.outcomes()).toEqual([]);
  });

  it('is refused, not unknown, when the core never took it', () => {
    const one = aProposer();
    one.submit(50, PLANNER);
    one.endTurn(60);
    expect(one.outcomes()).toMatchObject([{ ok: false }]);
  });
});

describe('a command that another node forwards', () => {
  it('is logged once, though it arrives again and again', () => {
    const one = aProposer();
    for (const now of [0, 1]) {
      one.receive('node2', 5);
      one.endTurn(now);
    }
    expect(one.logged()).toEqual([5]);
  });

  it('is not taken up again when a copy of it comes long after it was applied', () => {
    const one = aProposer('node2');
    one.step(
      applied({ envelope: { origin: 'node2', incarnation: 3, requestId: 5, command: STANDBY } }),
    );
    one.elect('node1');
    one.receive('node2', 5);
    one.endTurn(9_000);
    expect(one.logged()).toEqual([]);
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
    const one = aProposer(leader);
    one.receive('node3', 1, command);
    one.endTurn(0);
    expect(one.sent()).toMatchObject([{ kind: 'propose-refused', code: 'NOT_LEADER' }]);
    expect(one.logged()).toEqual([]);
  });
});

describe('an objection of the leader', () => {
  const member = { node: 'n', number: 9, peerId: 'peer', addresses: {} };
  const LATE: Command = { kind: 'admit-member', member, invitation: 'key' };
  const said = { code: 'INVITATION_EXPIRED', detail: 'by the clock of the leader' } as const;

  it('keeps its own command out of the log, and settles it at once', () => {
    const one = aProposer();
    one.submit(Infinity, OPERATOR, LATE);
    one.submit();
    one.endTurn(0);
    expect(one.outcomes()).toEqual([{ ok: false, ...said }]);
    expect(one.logged()).toEqual([2]);
  });

  it('goes to the sender, which does not try again', () => {
    const leader = aProposer();
    leader.receive('node2', 5, LATE);
    leader.endTurn(0);
    expect(leader.logged()).toEqual([]);
    expect(leader.sent()).toMatchObject([{ kind: 'propose-refused', ...said }]);

    const sender = aProposer('node2');
    sender.submit(Infinity, OPERATOR, LATE);
    sender.endTurn(0);
    const head = { from: 'node2', to: 'node1', requestId: 1, incarnation: 7 };
    sender.step({ kind: 'propose-refused', ...head, ...said });
    sender.endTurn(1_000);
    expect(sender.outcomes()).toEqual([{ ok: false, ...said }]);
    expect(sender.sent()).toHaveLength(1);
  });
});

it('a command that no frame could carry is refused, and stays out of the log', () => {
  const group = groupNamed('g', ['node1']);
  const parameters = { words: Array.from({ length: 500 }, () => 'x'.repeat(2_100)) };
  const definition = {
    ...group,
    resources: group.resources.map((one) => ({ ...one, parameters })),
  };
  const command = { kind: 'define-group', definition, expectedRevision: 0, by: 'test' } as const;
  const one = aProposer();
  one.receive('node2', 1, command);
  one.submit(Infinity, OPERATOR, command);
  one.endTurn(0);
  expect(one.logged()).toEqual([]);
  const refused = { code: 'COMMAND_TOO_LARGE' };
  expect([...one.sent(), ...one.outcomes()]).toMatchObject([refused, refused]);
});
