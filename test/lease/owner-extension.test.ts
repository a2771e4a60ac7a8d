/** The owner's steps towards a long lease, and back. */
import { describe, expect, it } from 'vitest';
import { OwnerExtension, requestFor } from '../../src/lease/owner-extension.ts';

type Facts = Parameters<OwnerExtension['step']>[0];

const TERMS = { purpose: 'disarm', forMs: 60_000 } as const;
const REQUEST = { ...TERMS, key: 1 };
const RESTART = { purpose: 'restart', forMs: 10_000, key: 0 } as const;
const ORDINARY = { isExtended: false, isSettled: true };
const LONG = { isExtended: true, isSettled: true };
const GIVE_UP = { kind: 'extend-lease', downByMs: null };
const entry = (id: string) => ({ ...TERMS, id, isHeld: false, isSilent: false });

/** The daemon of incarnation 7. A fact stays until a later step changes it. */
function anOwner() {
  const extension = new OwnerExtension(7);
  let facts: Facts = { committed: null, request: null, lease: ORDINARY, isUnheard: false };
  const step = (changes: Partial<Facts> = {}, now = 1_000) => {
    facts = { ...facts, ...changes };
    return extension.step(facts, now);
  };
  return { extension, step };
}

/** It has asked for `7-1` at 1000 ms. */
function asking() {
  const owner = anOwner();
  owner.step({ request: REQUEST });
  return owner;
}

function holding() {
  const owner = asking();
  owner.step({ committed: entry('7-1') });
  owner.step({ lease: LONG });
  return owner;
}

describe('an owner that requests an extension', () => {
  it('asks once, and keeps its ordinary lease until the commit', () => {
    const { step } = anOwner();
    expect(step()).toBeNull();
    expect(step({ request: REQUEST })).toEqual({ kind: 'extend', id: '7-1', ...TERMS });
    expect(step({}, 60_999)).toBeNull();
  });

  it('counts from its request, however late the commit comes', () => {
    const effect = asking().step({ committed: entry('7-1') }, 50_000);
    expect(effect).toEqual({ kind: 'extend-lease', downByMs: 61_000 });
  });

  it('reports it as held once, after the guardian has acknowledged it', () => {
    const { step } = asking();
    step({ committed: entry('7-1') });
    expect(step({ lease: { ...ORDINARY, isSettled: false } })).toBeNull();
    expect(step({ lease: LONG })).toEqual({ kind: 'extension-held', id: '7-1' });
    expect(step()).toBeNull();
  });

  it('does not use one that an earlier request got', () => {
    expect(asking().step({ committed: entry('6-1') })).toEqual(GIVE_UP);
  });

  it('does not use one that is over at its commit', () => {
    expect(asking().step({ committed: entry('7-1') }, 61_000)).toEqual(GIVE_UP);
  });

  it('ends one whose commit comes after the request has gone', () => {
    const { step } = asking();
    expect([step({ request: null }), step()]).toEqual([GIVE_UP, null]);
    expect(step({ committed: entry('7-1') })).toEqual(GIVE_UP);
    expect(step()).toMatchObject({ kind: 'end-extension', id: '7-1' });
  });
});

describe('an owner that holds an extension', () => {
  it.each<[string, Partial<Facts>]>([
    ['the request has gone', { request: null }],
    ['the operator has disarmed again', { request: { ...REQUEST, key: 2 } }],
    ['the log has ended it', { committed: null }],
    ['the log holds another one', { committed: entry('7-9') }],
  ])('gives it up when %s', (_, changes) => {
    expect(holding().step(changes)).toEqual(GIVE_UP);
  });

  it('reports the end only after the guardian has an ordinary lease', () => {
    const { step } = holding();
    step({ request: null });
    expect(step({ lease: { ...LONG, isSettled: false } })).toBeNull();
    expect(step({ lease: ORDINARY })).toMatchObject({ kind: 'end-extension', id: '7-1' });
  });

  it('asks for the next one under a new id, after the end of the first is committed', () => {
    const { step } = holding();
    step({ request: { ...REQUEST, key: 2 } });
    step({ lease: ORDINARY });
    expect([step(), step()]).toEqual([null, null]);
    step({ committed: null });
    expect(step()).toEqual({ kind: 'extend', id: '7-2', ...TERMS });
  });
});

describe('a new daemon with an inherited extension', () => {
  const inherited = { committed: entry('6-1'), lease: LONG, isUnheard: true };

  it('keeps it until its peers hear it', () => {
    const { step } = anOwner();
    expect(step({ ...inherited, request: REQUEST })).toBeNull();
    expect(step({ isUnheard: false })).toEqual(GIVE_UP);
  });

  it('does not wait for its peers if it must restart again', () => {
    expect(anOwner().step({ ...inherited, request: RESTART })).toEqual(GIVE_UP);
  });

  it('shortens its lease at once if the log has ended the extension', () => {
    expect(anOwner().step({ ...inherited, committed: null })).toEqual(GIVE_UP);
  });
});

describe('the request', () => {
  const disarmed = { forMs: 60_000, expiresAtMs: 100_000, by: 'me' };
  const request = (wallMs: number, restartWithinMs: number | null = null) =>
    requestFor({ disarmed, leaseMs: 6_000, restartWithinMs, wallMs });

  it('is the rest of a disarm', () => {
    expect(request(70_000)).toEqual({ purpose: 'disarm', forMs: 30_000, key: 100_000 });
  });

  it('is never more than the operator asked for, even with a wall clock that is behind', () => {
    expect(request(0)?.forMs).toBe(60_000);
  });

  it('ends when an ordinary lease covers the rest of the disarm', () => {
    expect([request(93_999)?.forMs, request(94_000)]).toEqual([6_001, null]);
  });

  it('is the longer one of a disarm and a restart', () => {
    expect(request(83_999, 10_000)?.purpose).toBe('disarm');
    expect(request(84_000, 10_000)).toEqual({ purpose: 'restart', forMs: 16_000, key: 0 });
  });
});
