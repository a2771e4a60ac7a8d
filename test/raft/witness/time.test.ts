/** The rules of the witness that concern time, which the exploration does not see. */
import { describe, expect, it } from 'vitest';
import type { RaftStatus } from '../../../src/raft/types.ts';
import { Engagement } from '../../../src/raft/witness/engagement.ts';
import { WitnessProxy } from '../../../src/raft/witness/proxy.ts';
import {
  firstRecord,
  type WitnessRecord,
  type WitnessRequest,
} from '../../../src/raft/witness/record.ts';
import { WITNESS } from './scopes.ts';

const TIMEOUTS = { electionTimeoutMs: 100 };
const place = { prevIndex: 0, prevTerm: 0, entries: [], commitIndex: 0 };
const ROUND = { kind: 'append', from: 'a', to: WITNESS, term: 2, readId: 1, ...place } as const;
const VOTE = {
  kind: 'vote',
  from: 'b',
  to: WITNESS,
  term: 3,
  lastIndex: 0,
  lastTerm: 0,
  transfer: false,
} as const;
const PRE_VOTE = { ...VOTE, kind: 'pre-vote' } as const;

/** Two proxies on one store. Each is a function that answers a request at a time. */
function twoServers() {
  const store: { record: WitnessRecord | null } = {
    record: firstRecord('1', { peerId: 'a', term: 1 }),
  };
  const server = () => {
    const proxy = Object.assign(new WitnessProxy('1'), { stickyMs: TIMEOUTS.electionTimeoutMs });
    return (request: WitnessRequest, now = 0) => {
      let step = proxy.ask(request);
      while (step.command !== null) {
        const { command } = step;
        if (command.kind === 'read') step = proxy.answered({ kind: 'read', ...store }, now);
        else if (command.expected !== store.record)
          step = proxy.answered({ kind: 'miscompared' }, now);
        else {
          store.record = command.next;
          step = proxy.answered({ kind: 'swapped' }, now);
        }
      }
      return step.reply;
    };
  };
  return { store, a: server(), b: server() };
}

function leading(b: { matchIndex: number; contactMs: number }): RaftStatus {
  const configuration = { voters: ['a', 'b', WITNESS], outgoing: [], learners: [] };
  const followers = [{ node: 'b', state: 'replicate', ...b } as const];
  const status: Partial<RaftStatus> = { leader: 'a', lastIndex: 5, configuration, followers };
  return status as RaftStatus;
}

describe('a witness', () => {
  it('grants a pre-vote only after the record of a leader has stood still', () => {
    const { a, b } = twoServers();
    expect(b(PRE_VOTE)).toMatchObject({ granted: true });
    for (const now of [100, 200]) {
      a(ROUND, now);
      expect(b(PRE_VOTE, now)).toMatchObject({ granted: false });
    }
    expect(b(PRE_VOTE, 299)).toMatchObject({ granted: false });
    expect(b(PRE_VOTE, 300)).toMatchObject({ granted: true });
  });

  it.each([
    [1, 0],
    [2, 2 ** 40],
  ])('moves the horizon until its own leader releases it: release in term %i', (term, quietMs) => {
    const { a, b } = twoServers();
    a(ROUND);
    a({ kind: 'release', term, place: null });
    expect(b(VOTE)).toMatchObject({ granted: true, quietMs });
  });

  it('is void for both servers after one has found an older copy', () => {
    const { store, a, b } = twoServers();
    const copy = store.record;
    a(ROUND);
    store.record = copy;
    expect([a(ROUND), b(VOTE)]).toEqual([null, null]);
  });

  it.each([null, firstRecord('2', { peerId: 'a', term: 1 })])(
    'casts no vote without its own record',
    (record) => {
      const { store, b } = twoServers();
      store.record = record;
      expect(b(VOTE)).toBeNull();
    },
  );
});

describe('a leader', () => {
  it('needs the witness only while the other server is silent or lags', () => {
    const engagement = new Engagement(0);
    const needs = (now: number, matchIndex: number, contactMs: number) =>
      engagement.observe(leading({ matchIndex, contactMs }), TIMEOUTS, now);
    expect([needs(49, 5, 0), needs(50, 5, 0)]).toEqual([false, true]);
    expect([needs(60, 4, 60), needs(110, 4, 110), needs(111, 5, 110)]).toEqual([
      false,
      true,
      false,
    ]);
  });

  it('releases the witness only after the other server has answered a later round', () => {
    const engagement = new Engagement(0);
    engagement.counted(30);
    const may = (contactMs: number) => engagement.mayRelease(leading({ matchIndex: 5, contactMs }));
    expect([may(30), may(31)]).toEqual([false, true]);
  });
});
