/** Who may write the first record of a witness, and when that witness may vote. */
import { describe, expect, it } from 'vitest';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { firstRecord, type WitnessRecord } from '../../../src/raft/witness/record.ts';
import { witnessName } from '../../../src/raft/witness/voter.ts';
import { ofKind, TIMEOUTS } from '../a-node.ts';
import { ADDRESS, RECORD, Server, TERM, votersOf, WITNESS } from '../raft/a-server.ts';

const LOOK_MS = TIMEOUTS.preflightIntervalMs;

describe('a witness that is no voter yet', () => {
  const FIRST = witnessName({ generation: '7-1', address: ADDRESS });
  const by = (peerId: string, term: number) => firstRecord('old', { peerId, term });

  /** n1 leads, and `peer-9` was removed from the cluster. */
  function aLeaderThatFinds(record: WitnessRecord | null): Server {
    const server = new Server();
    const removed = [{ peerId: 'peer-9' }] as unknown as ClusterState['removed'];
    server.replica.state = { ...server.replica.state, removed };
    server.raft.configuration = votersOf('n1', 'n2');
    server.record = record;
    server.become('leader');
    return server;
  }

  it('may vote only after the store has confirmed the new record', () => {
    const server = aLeaderThatFinds(null);
    server.turn();
    server.answer();
    expect(server.link.healthyVoter).toBeNull();
    server.answer();
    expect(server.record).toEqual(firstRecord('7-1', { peerId: 'peer-1', term: TERM }));
    expect(server.link.healthyVoter).toBe(FIRST);
    expect(ofKind(server.effects, 'witness-ready')).toHaveLength(1);
    expect([server.settle(LOOK_MS - 1), server.settle(1)]).toEqual([[], ['read']]);
  });

  it.each([
    ['a member in this term', by('peer-2', TERM)],
    ['a removed member in a later term, before a restore', by('peer-9', TERM + 5)],
  ])('loses the record of %s', (_, record) => {
    const server = aLeaderThatFinds(record);
    expect([server.settle(), server.link.healthyVoter]).toEqual([['read', 'swap'], FIRST]);
  });

  it('keeps the record of the successor of a deposed leader', () => {
    const server = aLeaderThatFinds(by('peer-2', TERM + 1));
    expect([server.settle(), server.link.healthyVoter]).toEqual([['read'], null]);
  });

  it('keeps the record of another cluster, and is reported', () => {
    const server = aLeaderThatFinds(by('stranger', 1));
    expect([server.settle(), server.reports]).toEqual([['read'], ['WITNESS_FOREIGN']]);
  });

  it('keeps the record of another cluster if no member was ever removed from this one', () => {
    const server = aLeaderThatFinds(by('stranger', 1));
    server.replica.state = { ...server.replica.state, removed: [] };
    expect(server.settle()).toEqual(['read']);
  });

  it('is not reported for the record of a member', () => {
    const server = aLeaderThatFinds(by('peer-2', TERM + 1));
    server.settle();
    expect(server.reports).toEqual([]);
  });

  it('has no record, no leader and no loss to show', () => {
    const server = aLeaderThatFinds(RECORD);
    server.settle();
    expect(server.link).toMatchObject({ record: null, activeLeader: null, isLost: false });
  });

  it('gets a new record as soon as the removal of the voter is committed', () => {
    const server = aLeaderThatFinds(RECORD);
    server.raft.configurationIndex = server.raft.commitIndex;
    expect(server.settle()).toEqual(['read', 'swap']);
  });

  it('gets no new record from a leader that is no longer a member', () => {
    const server = aLeaderThatFinds(null);
    server.replica.state = { ...server.replica.state, members: {} };
    expect(server.settle()).toEqual(['read']);
  });

  it('is not ready if its leader has stepped down during the swap', () => {
    const server = aLeaderThatFinds(null);
    server.turn();
    server.answer();
    server.become('follower');
    server.answer();
    expect([server.link.healthyVoter, ofKind(server.effects, 'witness-ready')]).toEqual([null, []]);
  });

  it.each<[string, (server: Server) => unknown]>([
    ['a follower', (server) => server.become('follower')],
    ['a leader that has applied no entry of its term', ({ replica }) => replica.appliedTerm--],
    [
      'a leader that has not committed the removal of the voter',
      ({ raft }) => Object.assign(raft, { configurationIndex: 11, lastIndex: 11 }),
    ],
  ])('gets no new record from %s', (_, change) => {
    const server = aLeaderThatFinds(RECORD);
    change(server);
    expect(server.settle()).toEqual(['read']);
  });

  it('gets no vote if another server was first at the swap', () => {
    const server = aLeaderThatFinds(null);
    server.turn();
    server.answer();
    server.record = by('peer-2', TERM + 1);
    server.answer();
    expect(server.link.healthyVoter).toBeNull();
  });

  it('gets a new generation if the store has lost the first one', () => {
    const server = aLeaderThatFinds(null);
    server.settle();
    server.record = null;
    server.settle(LOOK_MS);
    expect(server.link.healthyVoter).toBe(witnessName({ generation: '7-2', address: ADDRESS }));
  });

  it('gets no vote with a record that the leader of a later term has replaced', () => {
    const server = aLeaderThatFinds(null);
    server.settle();
    server.record = by('peer-2', TERM + 1);
    server.settle(LOOK_MS);
    expect(server.link.healthyVoter).toBeNull();
  });

  it('never gets the name of a voter that was removed, and its store stays open', () => {
    const server = aLeaderThatFinds(null);
    server.settle();
    server.forget().raft.configuration = votersOf('n1', 'n2', FIRST);
    server.settle();
    server.raft.configuration = votersOf('n1', 'n2');
    server.turn();
    expect([server.link.healthyVoter, ofKind(server.effects, 'use-witness')]).toEqual([null, []]);
  });

  it('keeps its record if it becomes a voter in the turn of an answer', () => {
    const server = aLeaderThatFinds(RECORD);
    server.turn();
    server.raft.configuration = votersOf('n1', 'n2', WITNESS);
    server.answer();
    expect(server.command).toBeNull();
  });

  it('is reported if it answers each read and fails each swap', () => {
    const server = aLeaderThatFinds(null);
    for (const _ of [1, 2, 3]) {
      server.isStoreDown = false;
      server.turn(TIMEOUTS.heartbeatMs);
      server.answer();
      server.isStoreDown = true;
      server.answer();
    }
    expect(server.reports).toEqual(['WITNESS_UNREACHABLE']);
  });

  it('gets no vote with a record from an earlier term of this leader', () => {
    const server = aLeaderThatFinds(null);
    server.settle();
    server.become('follower');
    server.become('leader');
    expect(server.link.healthyVoter).toBeNull();
  });
});
