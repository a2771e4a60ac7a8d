/** An owner under a restart or a disarm: what its guardian is told, what it submits, and what it stops. */
import { describe, expect, it } from 'vitest';
import { extensionOfNode } from '../../../src/cluster/queries.ts';
import { restartWindowMs } from '../../../src/daemon/lease/restart.ts';
import { LONGEST_STAY_MS } from '../../../src/lease/guardian/messages.ts';
import { assign, founded } from '../../cluster/a-cluster.ts';
import { TIMEOUTS, TURN_ENDED } from '../a-node.ts';
import { extend, Owner, servingOwner, WEB } from './an-owner.ts';

const HOUR_MS = 3_600_000;
const RESTART = { kind: 'restart', withinMs: 10_000 } as const;
const TERMS = { forMs: HOUR_MS, expiresAtMs: TURN_ENDED.wallMs + HOUR_MS };
const DISARM = { kind: 'disarm', ...TERMS, by: 'me' } as const;
const ARM = { kind: 'arm', by: 'me' } as const;

function disarmedOwner(): Owner {
  const owner = servingOwner();
  owner.commit(DISARM);
  extend(owner);
  return owner.forget();
}

function restartingOwner(): Owner {
  const owner = servingOwner();
  owner.step(RESTART);
  extend(owner);
  return owner;
}

describe('a disarm', () => {
  it('gives the guardian the long deadline only after the commit', () => {
    const owner = servingOwner();
    const askedMs = owner.now;
    owner.commit(DISARM);
    owner.wait(TIMEOUTS.heartbeatMs);
    expect(owner.acknowledge()).toBe(owner.now + TIMEOUTS.leaseMs);
    owner.now += 1;
    expect(extend(owner)).toBe(askedMs + HOUR_MS);
    expect(extensionOfNode(owner.node.replica.state, 'n1')?.isHeld).toBe(true);
  });

  it('lets the group serve without grants until its end, and no longer', () => {
    const owner = disarmedOwner();
    owner.wait(HOUR_MS - TIMEOUTS.teardownMs - 1);
    expect(owner.asked('suspend')).toEqual([]);
    owner.wait(1);
    expect(owner.asked('suspend')).toEqual(['ip', 'app']);
  });

  it.each([
    { kind: 'isolated', why: 'the switch is off' },
    { kind: 'woke-late', byMs: 60_000 },
  ] as const)('outlasts the event $kind, which voids an ordinary lease', (event) => {
    const [ordinary, disarmed] = [servingOwner(), disarmedOwner()];
    for (const owner of [ordinary, disarmed]) owner.step(event);
    expect([ordinary.asked('suspend'), disarmed.asked('suspend')]).toEqual([['ip', 'app'], []]);
  });

  it('ends at once when the clock has stood still', () => {
    const owner = disarmedOwner();
    owner.step({ kind: 'paused', byMs: 5_000 });
    expect(owner.asked('suspend')).toEqual(['ip', 'app']);
    expect(owner.acknowledge()).toBe(owner.now + TIMEOUTS.leaseMs);
  });

  it('is not used if the clock stood still between the request and the commit', () => {
    const owner = servingOwner();
    owner.commit(DISARM);
    owner.step({ kind: 'paused', byMs: 5_000 });
    owner.commit();
    expect(owner.acknowledge()).toBe(owner.now + TIMEOUTS.leaseMs);
  });

  it('ends in the log only after the guardian has acknowledged the short deadline', () => {
    const owner = disarmedOwner();
    owner.commit(ARM);
    const short = owner.grant();
    expect(short.downByMs).toBe(owner.now + TIMEOUTS.leaseMs);
    expect(owner.submitted).toEqual([]);
    owner.acknowledge(short);
    expect(owner.submitted).toMatchObject([{ kind: 'end-extension', id: '7-1' }]);
  });

  it('does not end with a late acknowledgement of the long deadline', () => {
    const owner = disarmedOwner();
    owner.wait(TIMEOUTS.heartbeatMs);
    const long = owner.grant();
    owner.commit(ARM);
    owner.acknowledge(long);
    expect(owner.submitted).toEqual([]);
  });
});

describe('a daemon that restarts', () => {
  it('may end when the guardian has acknowledged the long deadline, and not before', () => {
    const owner = servingOwner();
    owner.step(RESTART);
    owner.commit();
    const long = owner.grant();
    expect(long.downByMs).toBe(owner.now + RESTART.withinMs + TIMEOUTS.leaseMs);
    expect([owner.groups.idle, owner.handover]).toEqual([false, undefined]);
    owner.acknowledge(long);
    expect(owner.groups.idle).toBe(true);
    expect(owner.handover).toMatchObject({ node: 'n1', isExtended: true, state: { epoch: 1 } });
  });

  it('leaves a group running that has its extension', () => {
    const owner = restartingOwner();
    owner.step({ kind: 'leave' });
    expect(owner.phase).toBe('serving');
  });

  it('stops a group in order that got no extension', () => {
    const owner = servingOwner();
    owner.step(RESTART);
    owner.step({ kind: 'leave' });
    expect(owner.asked('stop')).toEqual(['app']);
  });

  it('stops a group in order when less than half of the time is left', () => {
    const owner = restartingOwner();
    owner.wait(RESTART.withinMs / 2);
    expect(owner.groups.idle).toBe(true);
    owner.wait(TIMEOUTS.leaseMs);
    owner.step({ kind: 'leave' });
    expect(owner.asked('stop')).toEqual(['app']);
  });

  it('uses a standing disarm, and needs no majority', () => {
    const owner = disarmedOwner();
    owner.step(RESTART);
    expect([owner.groups.idle, owner.submitted]).toEqual([true, []]);
  });

  it('does not rely on a disarm that it is giving up', () => {
    const owner = disarmedOwner();
    owner.commit(ARM);
    owner.step(RESTART);
    expect(owner.groups.idle).toBe(false);
  });

  it('does not rely on an ordinary lease, even if that leaves a handover', () => {
    const owner = servingOwner(0);
    owner.step({ ...RESTART, withinMs: TIMEOUTS.leaseMs });
    expect([owner.handover?.isExtended, owner.groups.idle]).toEqual([false, false]);
  });

  it('asks for no extension for a group that is stopping', () => {
    const owner = servingOwner();
    owner.step({ kind: 'leave' });
    owner.step(RESTART);
    expect([owner.phase, owner.submitted]).toEqual(['stopping', []]);
  });

  it('begins no new group', () => {
    const owner = new Owner(founded);
    owner.step({ kind: 'caught-up' });
    owner.step(RESTART);
    owner.commit(assign('web', 0, 'n1'));
    expect(owner.phase).toBe('down');
  });

  it('gives the next daemon five times its own start, but no more than the guardian stays', () => {
    expect([100, 3_000, 60_000].map(restartWindowMs)).toEqual([10_000, 15_000, LONGEST_STAY_MS]);
  });
});

it('a disarmed daemon that is stopped for good stops its group', () => {
  const owner = disarmedOwner();
  owner.step({ kind: 'leave' });
  expect(owner.asked('stop')).toEqual(['app']);
});

it('the guardian loses the handover before an agent changes a resource', () => {
  const owner = restartingOwner().forget();
  owner.step({ kind: 'broken', ...WEB, resource: 'app', code: 'NOT_RUNNING', detail: '' });
  const order = owner.effects.filter(({ kind }) => kind === 'handover' || kind === 'act');
  expect(order).toMatchObject([{ kind: 'handover', handover: null }, { verb: 'stop' }]);
  expect(owner.groups.idle).toBe(false);
  owner.finish();
  expect([owner.groups.idle, owner.handover?.isExtended]).toEqual([true, true]);
});

it('an ordinary lease leaves a handover only if a new daemon can come within it', () => {
  const spareMs = TIMEOUTS.leaseMs - TIMEOUTS.teardownMs - TIMEOUTS.heartbeatMs;
  expect(servingOwner(spareMs - 1).handover).toMatchObject({ isExtended: false });
  expect(servingOwner(spareMs).handover).toBeUndefined();
});
