/** A new daemon adopts the group that its guardian has inherited, or lets the guardian tear all of it down. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { type ClusterState, emptyState } from '../../../src/cluster/state.ts';
import { handoverSchema } from '../../../src/daemon/owner/handover.ts';
import { LONGEST_LAPSE_MS } from '../../../src/daemon/owner/lapse-rule.ts';
import { applyAll, assign, founded, serving, takingOver } from '../../cluster/a-cluster.ts';
import { ofKind, TIMEOUTS } from '../a-node.ts';
import { END, extend, Owner, servingOwner, WEB } from './an-owner.ts';

const GUARD = { group: 'web', expectedEpoch: 1 } as const;
const GIVEN_BACK = { kind: 'takeover-failed', ...GUARD, node: 'n1', code: 'OWNER_RESTARTED' };
const MAINTENANCE = {
  kind: 'set-mode',
  subject: { kind: 'cluster' },
  mode: 'maintenance',
  by: 'me',
} as const;

/** The earlier daemon restarts, and then applies `commands`. The new daemon begins with an empty replica. */
function aRestart({
  commands = [] as Command[],
  takesMs = 2_000,
  canFreeze = false,
  earlier = servingOwner(),
} = {}) {
  earlier.step({ kind: 'restart', withinMs: 10_000 });
  const downByMs = extend(earlier);
  for (const command of commands) earlier.commit(command);
  const ends = { serveUntilMs: downByMs - TIMEOUTS.teardownMs, downByMs };
  const handover = handoverSchema.parse(JSON.parse(JSON.stringify(earlier.handover)));
  const owner = new Owner(emptyState);
  owner.now = earlier.now + takesMs;
  owner.step({ kind: 'inherited', handover, ...ends, ...(canFreeze && { canFreeze }) });
  const catchUp = (state: ClusterState = earlier.node.replica.state) => {
    owner.node.replica.state = state;
    owner.step({ kind: 'caught-up' });
  };
  return { owner, ends, catchUp };
}

const adopted = ({ effects }: Owner) =>
  ofKind(effects, 'adopt').map(({ definition }) => definition.name);
const submitted = (owner: Owner, kind: Command['kind']) =>
  owner.submitted.filter((command) => command.kind === kind);

describe('a new daemon without a log and without a majority', () => {
  it('adopts each resource after those that it needs, and starts none', () => {
    const { owner } = aRestart();
    expect(adopted(owner)).toEqual(['disk', 'ip']);
    owner.finish();
    expect(adopted(owner)).toEqual(['disk', 'ip', 'data', 'app']);
    expect([owner.phase, ofKind(owner.effects, 'act')]).toEqual(['serving', []]);
  });

  it('has more time for an adoption than a short start-timeout gives', () => {
    const adoptions = ofKind(aRestart().owner.effects, 'adopt');
    const address = adoptions.find(({ definition }) => definition.name === 'ip');
    expect(address?.definition.startTimeoutMs).toBeLessThan(30_000);
    expect(address?.timeoutMs).toBe(30_000);
  });

  it('counts storage as stalled for as long as its adoption waits', () => {
    const { owner } = aRestart();
    const stalled = () =>
      ['disk', 'ip', 'data', 'app'].filter((name) => owner.groups.owned('web')?.isStalledOn(name));
    owner.hold('ip');
    owner.finishOne();
    expect(stalled()).toEqual(['disk', 'data']);
    owner.finish();
    expect([stalled(), owner.phase]).toEqual([[], 'starting']);
  });

  it('tells the agents what the earlier daemon told them', () => {
    const [first] = ofKind(aRestart().owner.effects, 'adopt');
    expect(first?.context).toMatchObject({ ...WEB, node: 'n1', nodeNumber: 1, reason: 'boot' });
  });

  it('knows the identity of the cluster, from which the reservation key follows', () => {
    const earlier = new Owner({ ...founded, identity: 'x' });
    earlier.step({ kind: 'caught-up' });
    earlier.commit(assign('web', 0, 'n1'));
    earlier.acknowledge();
    earlier.finish();
    earlier.commit();
    const [first] = ofKind(aRestart({ earlier }).owner.effects, 'adopt');
    expect(first?.context.uniqueName).toBe('lab#x');
  });

  it('keeps the inherited deadlines, and falls silent at their end', () => {
    const { owner, ends } = aRestart();
    owner.finish();
    expect(ofKind(owner.effects, 'renew')).toEqual([]);
    owner.wait(ends.serveUntilMs - owner.now - 1);
    expect(owner.asked('suspend')).toEqual([]);
    owner.wait(1);
    expect(owner.asked('suspend')).toEqual(['ip', 'app']);
  });

  it('gives the inherited extension up when its clock has stood still', () => {
    const { owner } = aRestart();
    owner.finish();
    owner.step({ kind: 'paused', byMs: 5_000 });
    expect(owner.asked('suspend')).toEqual(['ip', 'app']);
  });

  it('may restart again on the inherited extension, while half of the time is left', () => {
    const { owner, ends } = aRestart();
    owner.finish();
    owner.wait(ends.serveUntilMs - 5_001 - owner.now);
    owner.step({ kind: 'restart', withinMs: 10_000 });
    expect(owner.groups.idle).toBe(true);
    owner.wait(1);
    expect(owner.groups.idle).toBe(false);
  });

  it('leaves the old handover with the guardian until the last resource is adopted', () => {
    const { owner } = aRestart();
    for (const _ of ['disk', 'ip', 'data']) owner.finishOne();
    expect(owner.handover).toBeUndefined();
    owner.finishOne();
    expect(owner.handover).toMatchObject({ nodeNumber: 1, isExtended: true });
  });

  it('keeps the group and its extension while its replica replays older entries', () => {
    const { owner, ends } = aRestart();
    owner.finish();
    owner.commit({ kind: 'create-cluster', clusterId: 'lab', firstEpoch: 1 });
    expect(owner.phase).toBe('serving');
    owner.node.replica.state = serving;
    owner.wait(TIMEOUTS.heartbeatMs);
    expect(owner.acknowledge()).toBe(ends.downByMs);
  });
});

describe('the guardian tears the group down, and the daemon gives it back, if', () => {
  function expectFailure(owner: Owner, why: string): void {
    expect(ofKind(owner.effects, 'tear-down')).toEqual([{ kind: 'tear-down', ...WEB }]);
    owner.finish();
    expect(owner.phase).toBe('down');
    expect(owner.asked('kill').toSorted()).toEqual(['app', 'data', 'disk', 'ip']);
    const detail = expect.stringContaining(why);
    expect(submitted(owner, 'takeover-failed')).toEqual([{ ...GIVEN_BACK, detail }]);
    // An agent may not find what it has not adopted, so its kill proves nothing.
    expect(submitted(owner, 'stopped')).toEqual([]);
  }

  it.each(['disk', 'ip', 'data', 'app'])('the resource %s does not run', (resource) => {
    const { owner } = aRestart();
    owner.finish(resource);
    expectFailure(owner, `${resource}: NOT_RUNNING`);
  });

  it('an adopted address vanishes before the rest is adopted', () => {
    const { owner } = aRestart();
    owner.finishOne();
    owner.finishOne();
    owner.step({ kind: 'broken', ...WEB, resource: 'ip', code: 'NOT_RUNNING', detail: 'gone' });
    expectFailure(owner, 'ip: NOT_RUNNING gone');
  });

  it('the daemon comes at the end of the inherited lease', () => {
    const { owner } = aRestart({ takesMs: 10_000 + TIMEOUTS.leaseMs - TIMEOUTS.teardownMs });
    expect(adopted(owner)).not.toContain('ip');
    expectFailure(owner, 'the lease ran out');
  });

  it('the lease lapses during the adoption, when no agent can freeze the application', () => {
    const { owner, ends } = aRestart();
    owner.wait(ends.serveUntilMs - owner.now);
    expectFailure(owner, 'the lease ran out');
  });

  it('the log shows a newer epoch', () => {
    const { owner, catchUp } = aRestart();
    catchUp(applyAll(serving, assign('web', 1, 'n2')));
    expectFailure(owner, 'its epoch is over');
  });

  it('a mount is gone, even in maintenance', () => {
    const { owner } = aRestart({ commands: [MAINTENANCE] });
    owner.finish('data');
    expectFailure(owner, 'data: NOT_RUNNING');
  });
});

describe('a group that the guardian can freeze', () => {
  const tooLate = () => aRestart({ takesMs: 60_000, canFreeze: true });
  const toGuardian = ({ effects }: Owner) =>
    effects
      .map(({ kind }) => kind)
      .filter((kind) => ['freeze', 'frozen', 'thawed', 'tear-down'].includes(kind));

  it('waits for a grant, then starts its address and resumes its application', () => {
    const { owner } = tooLate();
    owner.finish();
    owner.wait(300_000);
    expect([adopted(owner), ofKind(owner.effects, 'act')]).toEqual([['disk', 'data'], []]);
    expect(toGuardian(owner)).toEqual(['freeze', 'frozen']);
    owner.forget().acknowledge();
    owner.finish();
    expect([owner.asked('start'), adopted(owner), owner.asked('resume')]).toEqual([
      ['ip'],
      ['app'],
      ['app'],
    ]);
    expect([toGuardian(owner), owner.phase]).toEqual([['thawed'], 'serving']);
  });

  const LINK_DOWN = {
    kind: 'broken',
    group: 'web',
    epoch: 1,
    resource: 'ip',
    code: 'LINK_DOWN',
    detail: '',
  } as const;

  it('waits for a link that returns after the lease', () => {
    const { owner } = tooLate();
    owner.finish();
    owner.acknowledge();
    owner.finishOne();
    expect(owner.phase).toBe('starting');
    owner.forget().step(LINK_DOWN);
    owner.finish();
    expect([owner.asked('repair'), toGuardian(owner), owner.phase]).toEqual([
      ['ip'],
      [],
      'serving',
    ]);
  });

  it('has a handover during a lapse, although its link went down first', () => {
    const owner = servingOwner();
    owner.step({ kind: 'guarded', group: 'web', epoch: 1, secretHash: 'hash', canFreeze: true });
    owner.step(LINK_DOWN);
    expect(owner.handover).toBeFalsy();
    owner.wait(TIMEOUTS.leaseMs);
    owner.finish();
    expect(owner.handover).toMatchObject({ state: { epoch: 1 } });
  });

  /** It has promised a quick successor, and waits for the link of its address. */
  function aRepairingOwner(canFreeze = true): Owner {
    const owner = servingOwner(0);
    owner.step({ kind: 'guarded', ...WEB, secretHash: 'hash', ...(canFreeze && { canFreeze }) });
    owner.step(LINK_DOWN);
    return owner;
  }

  it('keeps its handover and its freeze while it repairs an address', () => {
    const owner = aRepairingOwner();
    expect(ofKind(owner.effects, 'handover').at(-1)).toMatchObject({
      handover: { isRepairing: true },
      freezes: 'behind-fence',
    });
    owner.finish();
    expect(owner.handover).toMatchObject({ state: { epoch: 1 } });
    expect(owner.handover).not.toHaveProperty('isRepairing');
    expect(aRepairingOwner(false).handover).toBeNull();
  });

  it('is frozen and gets its address anew if its daemon ends during that repair', () => {
    const handover = handoverSchema.parse(aRepairingOwner().handover);
    const owner = new Owner(emptyState);
    const ends = { serveUntilMs: owner.now + 4_000, downByMs: owner.now + 4_400 };
    owner.step({ kind: 'inherited', handover, ...ends, canFreeze: true });
    owner.finish();
    owner.acknowledge();
    owner.finish();
    expect(toGuardian(owner)).toEqual(['freeze', 'frozen', 'thawed']);
    expect([owner.asked('start'), owner.asked('resume')]).toEqual([['ip'], ['app']]);
    expect(owner.phase).toBe('serving');
  });

  it('is not left to a restart during a lapse if an agent has no freeze after all', () => {
    const owner = servingOwner();
    owner.step({ kind: 'guarded', ...WEB, secretHash: 'hash', canFreeze: true });
    owner.wait(TIMEOUTS.leaseMs);
    owner.finish();
    owner.step({ kind: 'restart', withinMs: 10_000 });
    owner.wait(TIMEOUTS.leaseMs);
    expect(owner.groups.idle).toBe(true);
    owner.step({ kind: 'unfreezable', ...WEB });
    expect([owner.groups.idle, owner.handover]).toEqual([false, null]);
  });

  it('gets its address anew if the lease lapses while that address is being adopted', () => {
    const { owner, ends } = aRestart({ canFreeze: true });
    owner.hold('ip');
    owner.finish();
    owner.wait(ends.serveUntilMs - owner.now);
    expect(owner.asked('kill')).toEqual(['ip']);
    const interrupted = { ...END, ok: false, code: 'ACTION_INTERRUPTED' };
    owner.step({ kind: 'action-done', ...WEB, resource: 'ip', verb: 'start', end: interrupted });
    owner.finish();
    expect(toGuardian(owner)).toEqual(['freeze', 'frozen']);
    owner.wait(TIMEOUTS.heartbeatMs);
    owner.forget().acknowledge();
    owner.finish();
    expect([owner.asked('start'), adopted(owner), owner.asked('kill')]).toEqual([
      ['ip'],
      ['app'],
      [],
    ]);
    expect([toGuardian(owner), owner.phase]).toEqual([['thawed'], 'serving']);
  });

  it('is frozen by the guardian if the lease lapses during the adoption', () => {
    const { owner, ends } = aRestart({ canFreeze: true });
    owner.hold('disk');
    owner.finish();
    owner.wait(ends.serveUntilMs - owner.now);
    owner.release('disk');
    owner.finish();
    expect([toGuardian(owner), adopted(owner)]).toEqual([
      ['freeze', 'frozen'],
      ['disk', 'ip', 'data'],
    ]);
    owner.wait(TIMEOUTS.heartbeatMs);
    owner.acknowledge();
    owner.finish();
    expect([owner.asked('resume'), owner.phase]).toEqual([['ip', 'app'], 'serving']);
  });

  it.each<[string, (restart: ReturnType<typeof aRestart>) => unknown]>([
    ['a newer epoch', ({ catchUp }) => catchUp(applyAll(serving, assign('web', 1, 'n2')))],
    ['a disk that is lost', ({ owner }) => owner.finish('disk')],
    ['ten minutes', ({ owner }) => owner.wait(LONGEST_LAPSE_MS)],
    [
      'a stop that gets no lease',
      ({ owner }) => [owner.step({ kind: 'leave' }), owner.wait(TIMEOUTS.leaseMs)],
    ],
  ])('is torn down after %s', (_, strike) => {
    const restart = tooLate();
    strike(restart);
    expect(toGuardian(restart.owner)).toEqual(['freeze', 'frozen', 'tear-down']);
  });
});

it('an application that an operator has stopped in maintenance does not fail the adoption', () => {
  const { owner } = aRestart({ commands: [MAINTENANCE] });
  owner.finish('app');
  expect([owner.phase, ofKind(owner.effects, 'act')]).toEqual(['serving', []]);
});

it.each(['APPLICATION_EXITED', 'APPLICATION_STOPPED'])(
  'an application that ends during the adoption is restarted in place after it: %s',
  (code) => {
    const { owner } = aRestart();
    owner.step({ kind: 'broken', ...WEB, resource: 'app', code, detail: '' });
    expect(owner.asked('stop')).toEqual([]);
    owner.finish();
    expect([owner.asked('stop'), owner.phase]).toEqual([['app'], 'serving']);
    expect(owner.asked('start')).toContain('app');
    expect([ofKind(owner.effects, 'tear-down'), submitted(owner, 'takeover-failed')]).toEqual([
      [],
      [],
    ]);
  },
);

it('an orderly stop waits until each resource is adopted', () => {
  const { owner } = aRestart();
  owner.step({ kind: 'leave' });
  expect(owner.asked('stop')).toEqual([]);
  owner.finish();
  expect(adopted(owner)).toHaveLength(4);
  expect(owner.asked('stop').toSorted()).toEqual(['app', 'data', 'disk', 'ip']);
  expect(submitted(owner, 'stopped')).toMatchObject([{ clean: true }]);
  expect(owner.handover).toBeNull();
});

describe('a new daemon that has caught up with the log', () => {
  it('keeps an inherited group', () => {
    const { owner, catchUp } = aRestart();
    catchUp();
    owner.finish();
    expect([owner.phase, submitted(owner, 'takeover-failed')]).toEqual(['serving', []]);
  });

  it.each([
    ['serving', serving],
    ['taking-over', takingOver],
  ])('gives back a group in the phase %s that it has not inherited', (_, state) => {
    const owner = new Owner(state);
    owner.step({ kind: 'caught-up' });
    owner.step({ kind: 'group-ended', group: 'web' });
    expect(owner.submitted).toMatchObject([GIVEN_BACK]);
    expect(owner.phase).toBe('down');
  });

  it('gives back no group of another node', () => {
    const owner = new Owner(applyAll(serving, assign('web', 1, 'n2')));
    expect(owner.step({ kind: 'caught-up' })).toEqual([]);
  });

  it('keeps the extension until the adoption is complete', () => {
    const { owner, ends, catchUp } = aRestart();
    catchUp();
    expect(owner.acknowledge()).toBe(ends.downByMs);
    owner.finish();
    expect(owner.acknowledge()).toBe(owner.now + TIMEOUTS.leaseMs);
    expect(submitted(owner, 'end-extension')).toHaveLength(1);
    expect(owner.handover).toBeNull();
  });

  it('keeps the extension for a peer that does not hear it, until one ordinary lease is left', () => {
    const { owner, ends, catchUp } = aRestart();
    owner.isNewToPeers = true;
    owner.finish();
    catchUp();
    owner.wait(ends.serveUntilMs - TIMEOUTS.leaseMs - 1 - owner.now);
    expect(owner.acknowledge()).toBe(ends.downByMs);
    owner.wait(TIMEOUTS.heartbeatMs);
    owner.acknowledge();
    expect(submitted(owner, 'end-extension')).toHaveLength(1);
  });
});
