/** One ownership between run, lease and guardian: what the guardian is told, and when. */
import { describe, expect, it } from 'vitest';
import { waitSentences } from '../../../src/operator/explain/wait-times.ts';
import { assign, founded } from '../../cluster/a-cluster.ts';
import { ofKind, TIMEOUTS } from '../a-node.ts';
import { extend, newOwner, Owner, servingOwner, WEB } from './an-owner.ts';

const SOFT_MS = TIMEOUTS.leaseMs - TIMEOUTS.teardownMs;

it('the guardian is told what to undo before anything is done', () => {
  const order = newOwner().effects.filter(({ kind }) => kind === 'guard' || kind === 'act');
  expect(order.slice(0, 2)).toMatchObject([{ kind: 'guard' }, { kind: 'act' }]);
});

it('the guardian hears what an action has made before the next one, and during a long one', () => {
  const owner = newOwner().forget();
  const update = { kind: 'update-teardown', ...WEB };
  owner.finishOne();
  expect(owner.effects[0]).toEqual(update);
  expect(owner.step({ kind: 'heartbeat-due' })).toContainEqual(update);
  expect(servingOwner().step({ kind: 'heartbeat-due' })).not.toContainEqual(update);
});

it('a grant counts when the guardian has acknowledged it, and not before', () => {
  const owner = newOwner();
  const grant = owner.grant();
  owner.finish();
  expect(owner.asked('start')).toEqual(['disk', 'data']);
  owner.acknowledge(grant);
  owner.finish();
  expect(owner.phase).toBe('serving');
});

it('a run that is down unregisters its guardian and asks for nothing more', () => {
  const owner = newOwner();
  owner.step({ kind: 'superseded', ...WEB });
  owner.finish();
  expect(owner.effects).toContainEqual({ kind: 'unregister', ...WEB });
  expect([owner.phase, owner.wait(10_000)]).toEqual(['down', []]);
});

it('a grant that the guardian got before the grace thaws nothing, and the next one does', () => {
  const owner = servingOwner();
  owner.wait(SOFT_MS);
  const overtaken = owner.grant();
  owner.finish();
  owner.acknowledge(overtaken);
  expect(owner.asked('resume')).toEqual([]);
  owner.acknowledge();
  owner.finish();
  expect(owner.asked('resume')).toEqual(['ip', 'app']);
});

it('a quick restart is reported after its end, and a slow one while it runs', () => {
  const [quick, slow] = [servingOwner(), servingOwner()];
  for (const owner of [quick, slow]) {
    owner.step({ kind: 'broken', ...WEB, resource: 'app', code: 'NOT_RUNNING', detail: '' });
    expect(owner.submitted).toEqual([]);
  }
  quick.finish();
  slow.wait(200);
  expect(quick.submitted.map(({ kind }) => kind)).toEqual(['repair', 'serving', 'resumed']);
  expect(slow.submitted).toMatchObject([{ kind: 'repair' }]);
});

it.each([[[false]], [[true, false, false, false]]])(
  'the short wait needs one silent probe, and three after an answer: %j',
  (answers) => {
    const owner = new Owner(founded);
    owner.step({ kind: 'caught-up' });
    owner.commit(assign('web', 0, 'n3'));
    owner.commit(assign('web', 1, 'n1', { leaseRemainderMs: 5_000, shortWaitMs: 50 }));
    owner.acknowledge();
    owner.wait(50);
    for (const isAnswered of answers) {
      owner.finish();
      expect(owner.phase).not.toBe('serving');
      owner.step({ kind: 'addresses-probed', ...WEB, epoch: 2, isAnswered });
    }
    owner.finish();
    expect(owner.phase).toBe('serving');
    expect(ofKind(owner.effects, 'probe-addresses')).toHaveLength(answers.length);
  },
);

it("a new owner says how long it has waited for the previous owner's lease, and how much is left", () => {
  const owner = new Owner(founded);
  owner.step({ kind: 'caught-up' });
  owner.commit(assign('web', 0, 'n3'));
  owner.commit(assign('web', 1, 'n1', { leaseRemainderMs: 5_000 }));
  owner.wait(2_000);
  const waits = owner.groups.waitsForOldLeases(owner.now);
  expect(waits).toEqual([{ group: 'web', epoch: 2, lastedMs: 2_000, leftMs: 3_000 }]);
  expect(waitSentences({ owner: 'n1', ownerWait: waits[0] })).toEqual([
    "n1 has waited 2.0 s for the end of the previous owner's lease, and waits at most 3.0 s more.",
  ]);
  owner.wait(3_000);
  expect(owner.groups.waitsForOldLeases(owner.now)).toEqual([]);
});

it('the log has the trouble of a stop that has succeeded', () => {
  const owner = new Owner(founded);
  owner.step({ kind: 'caught-up' });
  owner.commit(assign('web', 0, 'n1'));
  const resource = owner.groups.owned('web')?.resources.states()[0]?.name ?? '';
  const linesAfter = (detail: string) => {
    const end = { ok: true, code: null, detail, startedMs: 0, endedMs: 0, spawnedMs: null };
    return ofKind(owner.step({ kind: 'action-done', ...WEB, resource, verb: 'stop', end }), 'log');
  };
  expect(linesAfter('')).toEqual([]);
  expect(JSON.stringify(linesAfter('its data are not sealed'))).toContain('are not sealed');
});

describe('during the flush before a planned stop', () => {
  function flushing(owner = servingOwner()): Owner {
    const order = { group: 'web', expectedEpoch: 1, to: null, reason: 'move', by: 'test' } as const;
    owner.flushesAtOnce = false;
    owner.forget().commit({ kind: 'release', ...order });
    expect(ofKind(owner.effects, 'flush')).toHaveLength(1);
    expect(owner.phase).toBe('serving');
    return owner;
  }

  it('a lapse of the lease silences the group, and ends the flush', () => {
    const owner = flushing();
    owner.wait(SOFT_MS);
    expect(owner.asked('suspend')).toEqual(['ip', 'app']);
    expect(owner.effects).toContainEqual({ kind: 'cancel-flush', group: 'web' });
    expect(owner.phase).toBe('stopping');
  });

  it('a stall of the storage ends the flush, and a warning does not', () => {
    const owner = flushing();
    const health = { kind: 'health', ...WEB, resource: 'data', detail: '' } as const;
    owner.step({ ...health, code: 'FILESYSTEM_FILLING' });
    expect(owner.phase).toBe('serving');
    owner.step({ ...health, code: 'FILESYSTEM_HUNG', isStalled: true });
    expect(owner.phase).toBe('stopping');
  });

  it('a newer epoch kills the group, and no graceful stop begins', () => {
    const owner = flushing();
    owner.step({ kind: 'superseded', ...WEB });
    owner.step({ kind: 'flushed', ...WEB, detail: '' });
    expect([owner.phase, owner.asked('stop')]).toEqual(['killing', []]);
  });

  it('a restart of the daemon leaves the stop to the next daemon', () => {
    const owner = flushing();
    owner.step({ kind: 'restart', withinMs: 10_000 });
    extend(owner);
    expect(owner.effects).toContainEqual({ kind: 'cancel-flush', group: 'web' });
    owner.step({ kind: 'flushed', ...WEB, detail: '' });
    owner.step({ kind: 'leave' });
    expect([owner.phase, owner.groups.idle]).toEqual(['serving', true]);
  });

  it('a daemon that ends asks for no long lease', () => {
    const owner = flushing();
    owner.step({ kind: 'leave' });
    owner.step({ kind: 'restart', withinMs: 10_000 });
    expect(owner.submitted).toEqual([]);
  });

  it('the next daemon may adopt the group, until the stop begins', () => {
    const owner = servingOwner(0);
    expect(owner.handover).toBeTruthy();
    expect(flushing(owner).handover).toBeUndefined();
    owner.step({ kind: 'flushed', ...WEB, detail: '' });
    const kinds = owner.effects.map(({ kind }) => kind);
    expect(owner.handover).toBeNull();
    expect(kinds.indexOf('handover')).toBeLessThan(kinds.indexOf('act'));
  });
});

it('a release that comes just before the end of a restarting daemon is left to the next daemon', () => {
  const owner = servingOwner();
  owner.step({ kind: 'restart', withinMs: 10_000 });
  extend(owner);
  const order = { group: 'web', expectedEpoch: 1, to: null, reason: 'move', by: 'test' } as const;
  owner.forget().commit({ kind: 'release', ...order });
  expect([owner.phase, owner.handover, owner.groups.idle]).toEqual(['serving', undefined, true]);
});

it('a recovery is reported as a phase of its own', () => {
  const phases = ['application', 'recover', 'serve'];
  const owner = newOwner();
  owner.acknowledge();
  while (!owner.asked('start').includes('app')) owner.finishOne();
  const times = { startedMs: 0, spawnedMs: 100, endedMs: 900 };
  const end = { ok: true, code: null, detail: '', hasRecovered: true, ...times };
  owner.step({ kind: 'action-done', ...WEB, resource: 'app', verb: 'start', end });
  const serving = owner.submitted.find((command) => command.kind === 'serving');
  const timings = serving?.timings.slice(-phases.length) ?? [];
  expect(timings.map(({ phase }) => phase)).toEqual(phases);
  expect(timings[1]?.durationMs).toBe(800);
});

it('only a short wait probes the addresses, each time for half of it, and only until the old lease has ended', () => {
  const takingOver = (wait: { readonly shortWaitMs?: number }) => {
    const owner = new Owner(founded);
    owner.step({ kind: 'caught-up' });
    owner.commit(
      assign('web', 0, 'n3'),
      assign('web', 1, 'n1', { leaseRemainderMs: 100, ...wait }),
    );
    owner.acknowledge();
    return owner;
  };
  expect(ofKind(takingOver({}).effects, 'probe-addresses')).toEqual([]);

  const owner = takingOver({ shortWaitMs: 50 });
  expect(ofKind(owner.effects, 'probe-addresses')).toMatchObject([{ timeoutMs: 25 }]);
  owner.wait(150);
  const effects = owner.step({ kind: 'addresses-probed', ...WEB, epoch: 2, isAnswered: true });
  expect(ofKind(effects, 'probe-addresses')).toEqual([]);
});

it('a part of the group waits for the whole lease, because it cannot probe the addresses that it lacks', () => {
  const owner = new Owner(founded);
  owner.step({ kind: 'caught-up' });
  owner.commit(
    assign('web', 0, 'n3'),
    { kind: 'set-up-to', group: 'web', resource: 'data', by: 'root' },
    assign('web', 1, 'n1', { leaseRemainderMs: 100, shortWaitMs: 50 }),
  );
  owner.acknowledge();
  owner.step({ kind: 'addresses-probed', ...WEB, epoch: 2, isAnswered: false });
  const phaseAfter = (ms: number) => {
    owner.wait(ms);
    owner.finish();
    return owner.phase;
  };
  expect([99, 1].map(phaseAfter)).toEqual(['starting', 'serving']);
});

it('a silent probe does not end the short wait early', () => {
  const owner = new Owner(founded);
  owner.step({ kind: 'caught-up' });
  owner.commit(
    assign('web', 0, 'n3'),
    assign('web', 1, 'n1', { leaseRemainderMs: 5_000, shortWaitMs: 50 }),
  );
  owner.acknowledge();
  owner.step({ kind: 'addresses-probed', ...WEB, epoch: 2, isAnswered: false });
  const phaseAfter = (ms: number) => {
    owner.wait(ms);
    owner.finish();
    return owner.phase;
  };
  expect([49, 1].map(phaseAfter)).toEqual(['starting', 'serving']);
});
