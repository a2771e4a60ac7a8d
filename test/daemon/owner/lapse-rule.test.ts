/** What an owner does with a group whose lease has lapsed. */

import { describe, expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../../src/cluster/policy.ts';
import { LONGEST_LAPSE_MS, lapseRuleOf } from '../../../src/daemon/owner/lapse-rule.ts';
import { LONGEST_SUSPENSION_MS } from '../../../src/linux/network/packet-filter.ts';
import { definition, resource } from '../../cluster/a-cluster.ts';
import { ofKind, TIMEOUTS } from '../a-node.ts';
import { newOwner, type Owner, servingOwner, WEB } from './an-owner.ts';

const { teardownMs: W, quorumLossGraceMs: GRACE, leaseMs: L } = TIMEOUTS;
const SOFT_MS = L - W;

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

describe.each([
  ['that its disk fences', servingOwner, L, LONGEST_LAPSE_MS],
  ['with wait-for-lease', () => waitingForLease(servingOwner()), W, W + GRACE],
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

it('only the freeze of a group that its disk fences need not be confirmed', () => {
  const flags = [servingOwner(), waitingForLease(servingOwner())].map((owner) => {
    owner.forget().wait(SOFT_MS);
    const asked = ofKind(owner.effects, 'act');
    return asked.find(({ definition: { name } }) => name === 'app')?.isDiskFenced;
  });
  expect(flags).toEqual([true, undefined]);
});

it.each([
  ['that its disk fences', servingOwner, true, ['thawed', 'act']],
  ['with wait-for-lease', () => waitingForLease(servingOwner()), undefined, ['act']],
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

  it('is killed with wait-for-lease', () => {
    const owner = waitingForLease(startingOwner());
    owner.wait(SOFT_MS);
    owner.finish();
    owner.wait(W);
    expect([owner.phase, holdsOf(owner)]).toEqual(['killing', []]);
  });
});

it('the packet filter keeps local programs from the successor for the longest lapse', () => {
  expect(LONGEST_SUSPENSION_MS).toBeGreaterThan(LONGEST_LAPSE_MS);
});
