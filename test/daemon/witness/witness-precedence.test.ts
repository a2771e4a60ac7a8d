/** Whether a server that is cut off takes the witness, or leaves it to the other server. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import type { Role } from '../../../src/raft/types.ts';
import { applyAll, assign, group } from '../../cluster/a-cluster.ts';
import { alone, join, paired, SHOP, synced } from '../../mirror/mirrored-cluster.ts';
import { TIMEOUTS } from '../a-node.ts';
import { ADDRESS, aServer, LAST, RECORD, type Server } from '../raft/a-server.ts';

type Change = (server: Server) => unknown;

const SILENT_MS = TIMEOUTS.electionTimeoutMs / 2;
const PATIENCE_MS = 6 * TIMEOUTS.electionTimeoutMs;

/** It has not heard n2 for half an election timeout. It runs no group, and is eligible for none. */
function cutOff(role: Role, ...changes: Change[]): Server {
  const server = aServer(role);
  server.other.silentMs = SILENT_MS;
  for (const change of changes) change(server);
  server.settle(SILENT_MS);
  return server;
}

/** Whether the witness answers Raft's next message. */
function asks(server: Server, afterMs = 0): boolean {
  if (server.raft.role === 'leader') server.round();
  else server.campaign('pre-vote');
  server.forget().settle(afterMs);
  return server.replies.length > 0;
}

const set =
  (changes: Partial<Server>): Change =>
  (server) =>
    Object.assign(server, changes);
const commit =
  (command: Command): Change =>
  ({ replica }) =>
    Object.assign(replica, { state: applyAll(replica.state, command) });
const eligible = set({ verdict: { eligible: true, atMs: 0 } });
const awaitsMajority = set({ verdict: { eligible: false, code: 'DISK_AWAITS_MAJORITY', atMs: 0 } });
const leaving = set({ isLeaving: true });
const otherDown: Change = ({ other }) => Object.assign(other, { proofOfDeath: true });
const inMode = (mode: 'standby' | 'maintenance') =>
  commit({ kind: 'set-mode', subject: { kind: 'node', node: 'n1' }, mode, by: 'me' });
const standby = inMode('standby');
/** The verdict is about the group of this mirror. */
const onMirror =
  (state: ClusterState): Change =>
  (server) => {
    server.replica.state = { ...state, witness: ADDRESS };
    server.verdict = { ...server.verdict, group: SHOP.group };
  };
const GOING_ALONE = [assign('shop', 1, 'n2'), alone('n2', 2)];
const REJOINING = [join('n1', 2, 5), synced('n2', 2, 6)];
const staleLeg = onMirror(applyAll(paired, ...GOING_ALONE));
const stop = (name: string) =>
  commit({ kind: 'set-mode', subject: { kind: 'group', group: name }, mode: 'standby', by: 'me' });
const stopped = stop('web');
const RESTART = { id: 'x', purpose: 'restart', forMs: 16_000, isHeld: true, isSilent: false };
const otherRestarts: Change = ({ replica }) =>
  Object.assign(replica, { state: { ...replica.state, extensions: { n2: RESTART } } });
const secondGroup: Change = ({ replica }) => {
  const { web } = replica.state.groups;
  replica.state = { ...replica.state, groups: { web, mail: web } as ClusterState['groups'] };
};
const noGroups: Change = ({ replica }) =>
  Object.assign(replica, { state: { ...replica.state, groups: {} } });
const powerTarget: Change = ({ replica }) => {
  const web = { ...group(replica.state), powerDuties: [{ epoch: 1, node: 'n1', bootId: '' }] };
  replica.state = { ...replica.state, groups: { web } };
};

describe('a follower that is cut off', () => {
  it.each<[string, ...Change[]]>([
    ['serves a group', set({ running: 'serving' })],
    ['starts a group', set({ running: 'starting' })],
    ['stops a group in order, which needs a lease', set({ running: 'stopping' })],
    ['is eligible for a group', eligible],
    ['needs a commit to become eligible', awaitsMajority],
    ['has a current leg of a mirror', eligible, onMirror(paired)],
    [
      'has just started, and its log makes its leg current',
      eligible,
      staleLeg,
      set({ unapplied: REJOINING }),
    ],
    ['is eligible for the only group, which is stopped', eligible, stopped],
    ['has a cluster without groups', noGroups],
    ['has a proof that the other daemon is gone', otherDown, standby],
    [
      'has a current leg, and the daemon of the owner is gone',
      otherDown,
      onMirror(applyAll(paired, assign('shop', 1, 'n2'))),
      stopped,
    ],
    [
      'has a stale leg and a volume, and the daemon of the owner is gone',
      otherDown,
      staleLeg,
      stopped,
      set({ hasMounts: true }),
    ],
    ['shuts down, and must still unmount a volume', leaving, set({ hasMounts: true })],
    ['shuts down, and would be switched off by a power fence', leaving, powerTarget],
  ])('takes the witness if it %s', (_, ...changes) => {
    expect(asks(cutOff('follower', ...changes))).toBe(true);
  });

  it.each<[string, ...Change[]]>([
    ['is eligible for no group'],
    ['is in standby', eligible, standby],
    ['is in standby, and its disk awaits a majority', awaitsMajority, standby],
    ['is in maintenance', eligible, inMode('maintenance')],
    ['is eligible only for a stopped group', eligible, secondGroup, stopped],
    ['has a stale leg', eligible, staleLeg],
    [
      'has a stale leg, and the daemon of the owner is gone',
      eligible,
      staleLeg,
      stopped,
      otherDown,
    ],
    ['has a stale leg, and all groups are stopped', eligible, staleLeg, stopped, stop(SHOP.group)],
    ['has just started with a stale leg', eligible, staleLeg, set({ unapplied: [] })],
    [
      'has just started, and its log makes its leg stale',
      eligible,
      onMirror(paired),
      set({ unapplied: GOING_ALONE }),
    ],
    ['has a stale leg, and its disk awaits a majority', awaitsMajority, staleLeg],
    [
      'leaves the cluster',
      eligible,
      commit({ kind: 'set-role', node: 'n1', role: 'leaving', by: 'me' }),
    ],
    ['shuts down, even if the other daemon is gone', eligible, leaving, otherDown],
    [
      'hears the other server, but is not heard',
      ({ other }) => Object.assign(other, { silentMs: 0, hearsUs: false }),
    ],
  ])('leaves the witness alone if it %s', (_, ...changes) => {
    const server = cutOff('follower', ...changes);
    expect([asks(server), server.link.defersForMs(server.now)]).toEqual([false, PATIENCE_MS]);
  });

  it('goes on after six election timeouts', () => {
    const server = cutOff('follower');
    expect([0, PATIENCE_MS - 1, 1].map((ms) => asks(server, ms))).toEqual([false, false, true]);
  });

  it('also waits for the long lease of a daemon that restarts', () => {
    const server = cutOff('follower', staleLeg, otherRestarts);
    const timesMs = [0, RESTART.forMs + PATIENCE_MS - 1, 1];
    expect(timesMs.map((ms) => asks(server, ms))).toEqual([false, false, true]);
  });

  it('waits again after a failure of the witness, which the other server may have had too', () => {
    const server = cutOff('follower');
    server.now += TIMEOUTS.preflightIntervalMs / 2;
    asks(server);
    server.isStoreDown = true;
    expect(server.settle(TIMEOUTS.preflightIntervalMs / 2)).toEqual(['read']);
    server.isStoreDown = false;
    expect([PATIENCE_MS - 1, 1].map((ms) => asks(server, ms))).toEqual([false, true]);
  });

  it('does not wait again once its wait is over', () => {
    const server = cutOff('follower');
    asks(server);
    server.isStoreDown = true;
    asks(server, PATIENCE_MS);
    server.isStoreDown = false;
    expect(asks(server)).toBe(true);
  });

  it('stops waiting when it becomes eligible', () => {
    const server = cutOff('follower');
    asks(server);
    server.verdict = { eligible: true, atMs: server.now };
    expect([asks(server), server.link.defersForMs(server.now)]).toEqual([true, 0]);
  });

  it('stops waiting when it hears the other server again', () => {
    const server = cutOff('follower');
    asks(server);
    server.other.silentMs = SILENT_MS - 1;
    expect([asks(server), server.link.defersForMs(server.now)]).toEqual([true, 0]);
  });
});

describe('a leader that is cut off', () => {
  it('needs a check of its eligibility from after the cut', () => {
    const server = cutOff('leader', eligible);
    expect(asks(server)).toBe(false);
    server.verdict = { eligible: true, atMs: server.now };
    expect(asks(server)).toBe(true);
  });

  it('does not go on for an entry that the witness signed in an earlier term', () => {
    const server = cutOff('leader', (cutOffServer) => cutOffServer.hearFollower(0));
    server.record = { ...RECORD, sequence: 1, signed: { index: 5, term: RECORD.term } };
    server.settle(TIMEOUTS.preflightIntervalMs);
    expect([server.link.record?.signed.index, asks(server)]).toEqual([5, false]);
  });

  it('keeps the lease of a group that stops, and has nothing signed', () => {
    const server = cutOff('leader', set({ running: 'stopping' }));
    expect(asks(server)).toBe(true);
    expect(server.record).toMatchObject({ countedBy: 'n1', signed: RECORD.signed });
  });

  it('has its first entry signed for a group that stops, because it grants no lease before', () => {
    const server = cutOff('leader', set({ running: 'stopping' }));
    server.replica.appliedTerm -= 1;
    asks(server);
    expect(server.record?.signed).toEqual(LAST);
  });

  it.each([
    ['goes on without a group if the other server lacks', LAST.index - 1, true],
    ['leaves the witness alone without a group if the other server has', LAST.index, false],
  ])('%s its signed entry', (_, matchIndex, goesOn) => {
    const server = cutOff(
      'leader',
      (cutOffServer) => cutOffServer.hearFollower(matchIndex),
      set({ running: 'serving' }),
    );
    asks(server);
    server.running = null;
    expect(asks(server)).toBe(goesOn);
  });
});

it.each<[string, Server['running'], boolean]>([
  ['owns nothing', null, false],
  ['stops its group', 'stopping', false],
  ['serves', 'serving', true],
])('a leader that %s is cut off as soon as Raft misses the other server', (_, running, signs) => {
  const server = Object.assign(aServer('leader'), { running });
  expect(asks(server, SILENT_MS)).toBe(running !== null);
  expect(server.record?.signed).toEqual(signs ? LAST : RECORD.signed);
});
