/** The way of a list from its owner to a peer, over a network that loses, repeats and delays messages. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { firstState } from '../../../src/cluster/state.ts';
import {
  ConnectionLists,
  KEPT_FOR_MS,
  MOST_CONNECTIONS,
  MOST_LISTS,
} from '../../../src/daemon/clients/connection-lists.ts';
import {
  ConnectionPublisher,
  RESEND_AFTER_MS,
} from '../../../src/daemon/clients/connection-publisher.ts';
import { type ClientMessage, MOST_CHANGES, MOST_RELAYED_SYNS } from '../../../src/mesh/control.ts';
import { MAX_RELAYED_BYTES } from '../../../src/mesh/routing/router.ts';
import { encodeFrame } from '../../../src/mesh/wire/codec.ts';
import { groupNamed } from '../a-group.ts';

type Update = Extract<ClientMessage, { kind: 'connections' }>;

const OWNER = { node: 'a', incarnation: 1 };
const PEER = { node: 'b', incarnation: 1 };
const numbered = (count: number) => Array.from({ length: count }, (_, at) => `c${at}`);
const listed = (connections: readonly string[] | null, peers = [PEER]) =>
  ({ kind: 'listed', lists: [{ group: 'g', epoch: 1, connections }], peers }) as const;
const update = (more: Partial<Update>): Update => ({
  kind: 'connections',
  from: 'a',
  to: 'b',
  incarnation: 1,
  requestId: 1,
  group: 'g',
  epoch: 1,
  isFirst: false,
  opened: [],
  closed: [],
  ...more,
});

/** Delivers the updates and their confirmations until none is left. Returns all updates. */
function deliver(owner: ConnectionPublisher, peer: ConnectionLists, first: readonly Update[]) {
  const all = [...first];
  for (const sent of all) all.push(...owner.step(peer.store(sent), 0));
  return all;
}

describe('an owner', () => {
  it('sends nothing for an empty list, and later only the changes', () => {
    const [owner, peer] = [new ConnectionPublisher(OWNER), new ConnectionLists()];
    const changesFor = (connections: readonly string[] | null) =>
      deliver(owner, peer, owner.step(listed(connections), 0));
    expect(changesFor([])).toEqual([]);
    expect(changesFor(['x', 'y'])).toMatchObject([{ isFirst: true, opened: ['x', 'y'] }]);
    expect(changesFor(['y', 'x'])).toEqual([]);
    expect(changesFor(null)).toEqual([]);
    expect(changesFor(['y', 'z'])).toMatchObject([
      { isFirst: false, opened: ['z'], closed: ['x'] },
    ]);
  });

  it('sends a long list in portions, each after the confirmation of the last one', () => {
    const [owner, peer] = [new ConnectionPublisher(OWNER), new ConnectionLists()];
    const first = owner.step(listed(numbered(10_000)), 0);
    expect(first).toHaveLength(1);
    expect(deliver(owner, peer, first)).toHaveLength(Math.ceil(10_000 / MOST_CHANGES));
    expect(peer.before('g', 2)).toEqual(numbered(10_000));
  });

  it('repeats an unconfirmed update after a while, and queues no other behind it', () => {
    const owner = new ConnectionPublisher(OWNER);
    const first = owner.step(listed(['x']), 0);
    const ofEarlierDaemon = new ConnectionLists().store(update({ incarnation: 7 }));
    expect(owner.step(ofEarlierDaemon, 0)).toEqual([]);
    expect(owner.step(listed(['y']), RESEND_AFTER_MS - 1)).toEqual([]);
    expect(owner.step(listed(['z']), RESEND_AFTER_MS)).toEqual(first);
  });

  it("replaces the copy that the same epoch's earlier daemon has sent", () => {
    const [owner, peer] = [new ConnectionPublisher(OWNER), new ConnectionLists()];
    peer.store(update({ incarnation: 7, requestId: 99, opened: ['old'] }));
    deliver(owner, peer, owner.step(listed(['new']), 0));
    expect(peer.before('g', 2)).toEqual(['new']);
  });

  it('brings a peer up to date after any losses, repeats, delays and restarts of that peer', async () => {
    const event = fc.oneof(
      fc.record({ list: fc.subarray(numbered(5)) }),
      fc.record({ arrives: fc.nat() }),
      fc.record({ restarts: fc.boolean() }),
    );
    const play = (events: readonly ({ list: string[] } | { arrives: number } | object)[]) => {
      const owner = new ConnectionPublisher(OWNER);
      let [peer, incarnation, now] = [new ConnectionLists(), 1, 0];
      const sent: ClientMessage[] = [];
      const list = (connections: readonly string[]) => {
        now += RESEND_AFTER_MS;
        return owner.step(listed(connections, [{ ...PEER, incarnation }]), now);
      };
      for (const next of events) {
        if ('list' in next) sent.push(...list(next.list));
        else if ('arrives' in next) {
          const message = sent[next.arrives % sent.length];
          if (message?.kind === 'connections') sent.push(peer.store(message));
          else if (message?.kind === 'connections-stored') sent.push(...owner.step(message, now));
        } else [peer, incarnation] = [new ConnectionLists(), incarnation + 1];
      }
      deliver(owner, peer, list(['c1', 'last']));
      expect(peer.before('g', 2).toSorted()).toEqual(['c1', 'last']);
    };
    await fc.assert(fc.property(fc.array(event, { maxLength: 40, size: 'max' }), play), {
      seed: 1,
    });
  });

  it('sends no message that is too large for a relay', () => {
    const names = { from: 'a'.repeat(64), to: 'b'.repeat(64), group: 'g'.repeat(64) };
    const opened = Array<string>(MOST_CHANGES).fill('f'.repeat(72));
    const syns = Array<Uint8Array>(MOST_RELAYED_SYNS).fill(Buffer.alloc(120));
    const header = { ...names, incarnation: 2 ** 47, requestId: 2 ** 47 };
    const messages: readonly ClientMessage[] = [
      update({ ...header, opened }),
      { kind: 'held-syns', ...header, address: 'f'.repeat(49), syns },
    ];
    const stamp = { incarnation: 2 ** 47, sequence: 2 ** 47 };
    for (const message of messages)
      expect(encodeFrame({ kind: 'control', message }, stamp).length).toBeLessThan(
        MAX_RELAYED_BYTES,
      );
  });
});

describe('a peer', () => {
  it('has the connections of the last few earlier epochs of the group', () => {
    const peer = new ConnectionLists();
    for (let epoch = 1; epoch <= MOST_LISTS + 1; epoch += 1)
      peer.store(update({ epoch, opened: ['always', `in ${epoch}`] }));
    peer.store(update({ group: 'other', opened: ['elsewhere'] }));
    expect(peer.before('g', MOST_LISTS + 1)).toEqual(['always', 'in 2', 'in 3']);
  });

  it('keeps a bounded number of connections', () => {
    const peer = new ConnectionLists();
    peer.store(update({ opened: numbered(MOST_CONNECTIONS + 1) }));
    expect(peer.before('g', 2)).toHaveLength(MOST_CONNECTIONS);
  });

  it.each([
    { when: 'a newer epoch has served', servedEpoch: 2, deleted: [], kept: [] },
    { when: 'the group is deleted', servedEpoch: null, deleted: ['g'], kept: [] },
    { when: 'no newer epoch has served', servedEpoch: 1, deleted: [], kept: ['x'] },
    { when: 'it does not know the group yet', servedEpoch: null, deleted: [], kept: ['x'] },
  ])('keeps $kept a minute after $when', ({ servedEpoch, deleted, kept }) => {
    const peer = new ConnectionLists();
    peer.store(update({ opened: ['x'] }));
    const g = { ...firstState(groupNamed('g', [])), servedEpoch: servedEpoch ?? 0 };
    const state = { groups: servedEpoch === null ? {} : { g }, deleted };
    for (const now of [5, KEPT_FOR_MS + 4]) peer.forgetOutdated(state, now);
    expect(peer.before('g', 3)).toEqual(['x']);
    peer.forgetOutdated(state, KEPT_FOR_MS + 5);
    expect(peer.before('g', 3)).toEqual(kept);
  });
});
