/** What an owner does with a group whose lease has lapsed. */

import { describe, expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../../src/cluster/policy.ts';
import { LONGEST_LAPSE_MS, lapseRuleOf } from '../../../src/daemon/owner/lapse-rule.ts';
import { LONGEST_SUSPENSION_MS } from '../../../src/linux/network/packet-filter.ts';
import { definition, releaseTo, resource } from '../../cluster/a-cluster.ts';
import { ofKind, TIMEOUTS } from '../a-node.ts';
import { END, newOwner, type Owner, servingOwner, WEB } from './an-owner.ts';

const { teardownMs: W, quorumLossGraceMs: GRACE, leaseMs: L } = TIMEOUTS;
const SOFT_MS = L - W;
const FROZEN = { kind: 'action-frozen', ...WEB, resource: 'app' } as const;

/** The policy changes while the group runs. */
function waitingForLease(owner: Owner): Owner {
  const policy = { ...DEFAULT_POLICY, waitsForLease: true };
  const changed = { ...definition('web'), policy };
  owner.commit({ kind: 'define-group', definition: changed, expectedRevision: 1, by: 'test' });
  return owner;
}

/** Everything is up but the application, whose start does not end. */
function startingOwner(): Owner {
  const owner = newOwner();
  owner.acknowledge();
  while (!owner.asked('start').includes('app')) owner.finishOne();
  owner.hold('app');
  return owner;
}

const holdsOf = ({ effects }: Owner) => ofKind(effects, 'hold-action').map(({ isHeld }) => isHeld);

it.each([
  ['each application needs its disk', [], true],
  ['an application needs no disk', [resource('cron', 'application', ['ip'])], false],
  ['it also uses a volume', [resource('shared', 'volume')], false],
])('a group in which %s', (_, more, isDiskFenced) => {
  const resources = [...definition('web').resources, ...more];
  expect(lapseRuleOf(resources, DEFAULT_POLICY, TIMEOUTS)).toMatchObject({ isDiskFenced });
});

it('no disk fences a group that has only an address', () => {
  const rule = lapseRuleOf([resource('ip', 'floating-ip')], DEFAULT_POLICY, TIMEOUTS);
  expect(rule.isDiskFenced).toBe(false);
});

it.each([
  ['a disk', ['lun'], { longestGrace: 'long', usesWholeLease: true }],
  ['no storage', [], { longestGrace: 'short', usesWholeLease: true }],
  ['a volume', ['volume'], { longestGrace: 'short', usesWholeLease: true }],
  ['a disk and a volume', ['lun', 'volume'], { longestGrace: 'short', usesWholeLease: true }],
])('an application that needs nothing, in a group with %s', (_, names, expected) => {
  const storage = names.map((name) => resource(name, name === 'lun' ? 'disk' : name));
  const resources = [...storage, resource('cron', 'application')];
  expect(lapseRuleOf(resources, DEFAULT_POLICY, TIMEOUTS)).toMatchObject(expected);
});

it('the successor of an application on a volume does not wait for the whole lease', () => {
  const resources = [resource('shared', 'volume'), resource('app', 'application', ['shared'])];
  expect(lapseRuleOf(resources, DEFAULT_POLICY, TIMEOUTS).usesWholeLease).toBe(false);
});

describe.each([
  ['that its disk fences', servingOwner, L, LONGEST_LAPSE_MS],
  ['with wait-for-lease', () => waitingForLease(servingOwner()), W, LONGEST_LAPSE_MS],
])('a serving group %s', (_, anOwner, silentWithinMs, renewedWithinMs) => {
  it.each([SOFT_MS, 60_000])(
    'is killed if it is not silent in time after a lapse at %i ms',
    (ms) => {
      const owner = anOwner();
      owner.wait(ms);
      owner.wait(silentWithinMs - 1);
      expect([owner.phase, owner.asked('suspend')]).toEqual(['serving', ['ip', 'app']]);
      owner.wait(1);
      expect([owner.phase, ofKind(owner.effects, 'frozen')]).toEqual(['killing', []]);
    },
  );

  it('waits for a renewal once it is silent, and the guardian waits a little longer', () => {
    const owner = anOwner();
    owner.wait(SOFT_MS);
    owner.finish();
    const downByMs = owner.now + renewedWithinMs + W;
    expect(ofKind(owner.effects, 'frozen')).toMatchObject([{ downByMs }]);
    owner.wait(renewedWithinMs - 1);
    expect(owner.phase).toBe('serving');
    owner.wait(1);
    expect(owner.phase).toBe('killing');
  });

  it('is killed at once by a successor', () => {
    const owner = anOwner();
    owner.wait(SOFT_MS);
    owner.finish();
    owner.step({ kind: 'broken', ...WEB, resource: 'disk', code: 'DISK_FENCED', detail: '' });
    expect([owner.asked('kill'), owner.asked('stop')]).toEqual([['ip', 'app'], []]);
  });
});

it('a grant after the hard expiry thaws nothing, even if the timer is late', () => {
  const owner = waitingForLease(servingOwner());
  owner.wait(SOFT_MS);
  owner.now += W;
  owner.acknowledge();
  expect(owner.phase).toBe('killing');
});

describe('with wait-for-lease, a group that is not silent after its node has voided the lease', () => {
  const isolated = { kind: 'isolated', why: 'it is alone' } as const;

  it('is killed only when that lease would have expired', () => {
    const owner = waitingForLease(servingOwner());
    owner.step(isolated);
    owner.wait(SOFT_MS - 1);
    expect(owner.phase).toBe('serving');
    owner.wait(1);
    expect(owner.phase).toBe('killing');
  });

  it('gets no such time if the clock has stood still', () => {
    const owner = waitingForLease(servingOwner());
    owner.step(isolated);
    owner.step({ kind: 'paused', byMs: 10 * L });
    owner.wait(W);
    expect(owner.phase).toBe('killing');
  });
});

/** Its application is no process, such as an address that an OCF agent has added. */
function lapsedBesideNoProcess(owner: Owner): Owner {
  owner.wait(SOFT_MS);
  owner.hold('app');
  owner.finish();
  const end = { ...END, ok: true, staysActive: true } as const;
  owner.step({ kind: 'action-done', ...WEB, resource: 'app', verb: 'suspend', end });
  return owner;
}

it.each([
  ['waits for a successor behind the fence of its disk', servingOwner, 'serving'],
  ['is killed after two leases otherwise', () => waitingForLease(servingOwner()), 'killing'],
])('what cannot be frozen %s', (_, anOwner, phase) => {
  const owner = lapsedBesideNoProcess(anOwner());
  owner.wait(W + GRACE - 1);
  expect(owner.phase).toBe('serving');
  owner.wait(1);
  expect(owner.phase).toBe(phase);
});

it.each([
  ['that its disk fences', servingOwner, true, ['thawed', 'act']],
  ['with wait-for-lease', () => waitingForLease(servingOwner()), true, ['thawed', 'act']],
  [
    'that is not frozen completely',
    () => lapsedBesideNoProcess(waitingForLease(servingOwner())),
    undefined,
    ['act'],
  ],
])('the end of the grace of a group %s', (_, anOwner, awaitsThaw, expected) => {
  const owner = anOwner();
  owner.wait(SOFT_MS);
  owner.finish();
  expect(ofKind(owner.effects, 'frozen').at(0)?.awaitsThaw).toBe(awaitsThaw);
  owner.forget().acknowledge();
  const kinds = owner.effects.map(({ kind }) => kind);
  expect(kinds.filter((kind) => kind === 'thawed' || kind === 'act')).toEqual(expected);
});

describe('a stop without a lease', () => {
  it('begins only when the address is silent, and needs no majority', () => {
    const owner = servingOwner();
    owner.wait(SOFT_MS);
    owner.step({ kind: 'leave' });
    owner.hold('ip');
    owner.finish();
    expect(owner.asked('stop')).toEqual([]);
    owner.release('ip');
    owner.finish();
    expect([owner.phase, owner.asked('kill')]).toEqual(['down', []]);
    expect(owner.submitted).toMatchObject([{ kind: 'stopped', clean: true }]);
  });

  it('that was under way has its full time', () => {
    const owner = servingOwner();
    owner.step({ kind: 'leave' });
    owner.hold('app');
    owner.wait(SOFT_MS);
    owner.finish();
    owner.wait(10 * L);
    expect([owner.phase, owner.asked('kill')]).toEqual(['stopping', []]);
  });

  it('thaws nothing with wait-for-lease', () => {
    const owner = waitingForLease(servingOwner());
    owner.wait(SOFT_MS);
    owner.step({ kind: 'leave' });
    owner.finish();
    expect(owner.asked('stop')).toEqual([]);
    owner.wait(W + GRACE);
    expect(owner.phase).toBe('killing');
  });

  it('of a daemon that ends may use the rest of a voided lease with wait-for-lease', () => {
    const owner = waitingForLease(servingOwner());
    owner.step({ kind: 'leave' });
    owner.hold('app');
    owner.step({ kind: 'isolated', why: 'the others have shut down' });
    owner.finish();
    owner.wait(SOFT_MS - 1);
    expect([owner.phase, holdsOf(owner)]).toEqual(['stopping', []]);
    owner.wait(1);
    expect(owner.phase).toBe('killing');
  });

  it('is frozen with wait-for-lease, and goes on after the renewal', () => {
    const owner = waitingForLease(servingOwner());
    owner.commit(releaseTo(null));
    owner.hold('app');
    owner.wait(SOFT_MS);
    owner.finish();
    expect(ofKind(owner.effects, 'hold-action')).toMatchObject([{ mustFreeze: true }]);
    owner.step(FROZEN);
    owner.wait(10 * L);
    owner.acknowledge();
    owner.finish();
    expect([owner.phase, holdsOf(owner), owner.asked('kill')]).toEqual([
      'stopping',
      [true, false],
      [],
    ]);
  });
});

describe('a start that a lapse meets', () => {
  it('is frozen, and goes on when lease and address are back', () => {
    const owner = startingOwner();
    owner.wait(SOFT_MS);
    owner.finish();
    owner.wait(10 * L);
    owner.acknowledge();
    expect([owner.phase, holdsOf(owner)]).toEqual(['starting', [true]]);
    owner.finish();
    expect([owner.asked('resume'), holdsOf(owner)]).toEqual([['ip'], [true, false]]);
  });

  it('is thawed once more at its end, which may have overtaken the release', () => {
    const owner = startingOwner();
    owner.wait(SOFT_MS);
    owner.finish();
    owner.acknowledge();
    owner.finish();
    owner.forget().release('app');
    owner.finish();
    expect([owner.phase, owner.asked('resume')]).toEqual(['serving', ['app']]);
  });

  it('gives way to a stop', () => {
    const owner = startingOwner();
    owner.wait(SOFT_MS);
    owner.finish();
    owner.step({ kind: 'leave' });
    expect(owner.asked('stop')).toEqual(['app']);
  });

  it.each([
    ['waits if its agent has frozen it', [FROZEN], 'starting'],
    ['is killed if its agent has not', [], 'killing'],
  ])('with wait-for-lease, it %s', (_, answers, phase) => {
    const owner = waitingForLease(startingOwner());
    owner.wait(SOFT_MS);
    owner.finish();
    for (const answer of answers) owner.step(answer);
    owner.wait(W);
    expect([owner.phase, holdsOf(owner)]).toEqual([phase, [true]]);
  });

  it('with wait-for-lease, it is killed alone if it fails, because a stop would thaw it', () => {
    const owner = waitingForLease(startingOwner());
    owner.wait(SOFT_MS);
    owner.finish();
    owner.step(FROZEN);
    owner.release('app');
    owner.finish('app');
    expect([owner.phase, owner.asked('stop'), owner.asked('kill')]).toEqual([
      'starting',
      [],
      ['app'],
    ]);
  });
});

it('the packet filter keeps local programs from the successor for the longest lapse', () => {
  expect(LONGEST_SUSPENSION_MS).toBeGreaterThan(LONGEST_LAPSE_MS);
});
