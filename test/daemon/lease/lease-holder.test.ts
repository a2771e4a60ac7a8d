/** What the leader's answer means for each of a node's groups. */
import { describe, expect, it } from 'vitest';
import { assign, definition, resource } from '../../cluster/a-cluster.ts';
import { messages, ofKind, TIMEOUTS, TURN_ENDED } from '../a-node.ts';
import { extend, newOwner, type Owner, servingOwner, WEB } from '../owner/an-owner.ts';

const PENDING = { group: 'web', code: 'ASSIGN_PENDING', newestEpoch: 1 };
const states = ({ groups }: Owner) =>
  groups.states().map(({ group, state }) => `${group} ${state}`);

/** It serves `web` and `mail`, and a request is under way. */
function ownerOfTwo(): Owner {
  const owner = servingOwner();
  const mail = { ...definition('mail'), resources: [resource('app', 'application')] };
  owner.commit({ kind: 'define-group', definition: mail, expectedRevision: 0, by: 'me' });
  owner.commit(assign('mail', 0, 'n1'));
  owner.acknowledge();
  owner.finish();
  owner.commit();
  owner.forget().wait(TIMEOUTS.heartbeatMs);
  return owner;
}

it('one request names all groups', () => {
  const subjects = Object.entries({ web: 1, mail: 2 });
  expect(messages(ownerOfTwo().effects)).toMatchObject([{ to: 'n2', incarnation: 7, subjects }]);
});

it('a group that the leader may give away freezes alone, and goes on if it stays', () => {
  const owner = ownerOfTwo();
  owner.acknowledge(owner.grant(PENDING));
  owner.finish();
  expect(states(owner)).toEqual(['web frozen', 'mail serving']);
  owner.wait(TIMEOUTS.heartbeatMs);
  owner.acknowledge();
  expect(states(owner)).toEqual(['web serving', 'mail serving']);
});

it.each([
  ['STALE_EPOCH', 'web stopping'],
  ['NOT_LEADER', 'web serving'],
])('a newer epoch in a refusal with %s leaves %s', (code, state) => {
  const owner = ownerOfTwo();
  owner.grant({ group: 'web', code, newestEpoch: 8 });
  expect(states(owner)).toEqual([state, 'mail serving']);
});

it('a group that is being taken over hears for how long its predecessor may still be seen', () => {
  const owner = newOwner();
  const news = { kind: 'predecessors', ...WEB, untilMs: owner.now + 40 };
  expect(owner.answer({ waits: [['web', 40]] })).toContainEqual(news);
});

it('isolation silences and freezes all groups', () => {
  const owner = ownerOfTwo();
  expect(owner.step({ kind: 'isolated', why: '' })[0]).toEqual({ kind: 'silence' });
  owner.finish();
  expect(states(owner)).toEqual(['web frozen', 'mail frozen']);
});

it('a node that is cut off by the pulse asks for no lease', () => {
  const owner = servingOwner();
  Object.assign(owner.node.pulse, { isCutOff: true });
  expect(messages(owner.wait(TIMEOUTS.heartbeatMs))).toEqual([]);
});

it('an answer to an earlier run of the daemon grants nothing', () => {
  const owner = newOwner();
  expect(owner.answer({ incarnation: 6 })).toEqual([]);
  expect(ofKind(owner.answer({}), 'renew')).toHaveLength(1);
});

it('without a leader nothing is sent', () => {
  const owner = servingOwner();
  owner.node.raft.leader = null;
  expect(owner.wait(TIMEOUTS.heartbeatMs)).toEqual([]);
});

it('a restart asks for one extension for all groups', () => {
  const owner = ownerOfTwo();
  owner.step({ kind: 'restart', withinMs: 10_000 });
  expect(owner.submitted).toMatchObject([{ kind: 'extend', node: 'n1' }]);
  extend(owner);
  expect(owner.groups.idle).toBe(true);
});

it('an extension does not wait for a group that had ended before it, without a proof', () => {
  const owner = ownerOfTwo();
  owner.step({ kind: 'torn-down', ...WEB });
  owner.finish();
  owner.submitted.length = 0;
  owner.step({ kind: 'restart', withinMs: 10_000 });
  extend(owner);
  expect(owner.node.replica.state.extensions).toMatchObject({ n1: { isHeld: true } });
});

describe('an extension stands while a group may still have the long deadline, because', () => {
  const ends = ({ submitted }: Owner) => submitted.filter(({ kind }) => kind === 'end-extension');

  function armedAgain(): Owner {
    const owner = ownerOfTwo();
    const expiresAtMs = TURN_ENDED.wallMs + 60_000;
    owner.commit({ kind: 'disarm', forMs: 60_000, expiresAtMs, by: 'me' });
    extend(owner);
    owner.commit({ kind: 'arm', by: 'me' });
    return owner;
  }

  it('the short grant has left it out', () => {
    const owner = armedAgain();
    owner.acknowledge(owner.grant(PENDING));
    expect(ends(owner)).toEqual([]);
    owner.finish();
    owner.wait(TIMEOUTS.heartbeatMs);
    owner.acknowledge();
    expect(ends(owner)).toHaveLength(1);
  });

  it('its stop is not proven', () => {
    const owner = armedAgain();
    owner.step({ kind: 'torn-down', ...WEB });
    owner.acknowledge();
    expect(ends(owner)).toEqual([]);
    owner.finish();
    owner.commit();
    expect(ends(owner)).toHaveLength(1);
  });
});

describe('the record of lapses', () => {
  const lapsesOf = (owner: Owner) => owner.lapses.summary(owner.now);

  it.each<[string, (owner: Owner) => unknown]>([
    ['no renewal came in time', (owner) => owner.wait(TIMEOUTS.leaseMs)],
    [
      'the leader or the guardian refused a renewal',
      (owner) => owner.acknowledge(owner.grant(PENDING)),
    ],
    ['the daemon stalled', (owner) => owner.step({ kind: 'woke-late', byMs: TIMEOUTS.silenceMs })],
  ])('counts once for all groups if %s', (cause, strike) => {
    const owner = ownerOfTwo();
    expect(lapsesOf(owner)).toBeNull();
    strike(owner);
    expect(lapsesOf(owner)).toMatchObject({ count: 1, cause });
  });

  it('measures a lapse until the next grant, and then counts anew', () => {
    const owner = ownerOfTwo();
    owner.step({ kind: 'isolated', why: 'first' });
    owner.finish();
    owner.wait(20);
    owner.acknowledge();
    expect(lapsesOf(owner)).toEqual({ count: 1, cause: 'first', agoMs: 20, lastedMs: 20 });
    owner.step({ kind: 'isolated', why: 'second' });
    expect(lapsesOf(owner)).toEqual({ count: 2, cause: 'second', agoMs: 0, lastedMs: null });
  });

  it('ends a lapse with the last of its groups', () => {
    const owner = ownerOfTwo();
    owner.step({ kind: 'isolated', why: '' });
    owner.wait(TIMEOUTS.leaseMs);
    expect(lapsesOf(owner)?.lastedMs).toBeGreaterThan(0);
  });

  it('counts nothing before the first grant', () => {
    const owner = newOwner();
    owner.step({ kind: 'isolated', why: '' });
    expect(lapsesOf(owner)).toBeNull();
  });
});
