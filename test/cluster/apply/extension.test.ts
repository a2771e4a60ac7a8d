/** What the log accepts while a lease is extended. `web` is served by n1 in epoch 1. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { extensionOf } from '../../../src/cluster/queries.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { applyAll, assign, group, refusal, serving } from '../a-cluster.ts';

const GUARD = { group: 'web', expectedEpoch: 1 } as const;
const ON_N1 = { ...GUARD, node: 'n1' } as const;
const EXTEND = { kind: 'extend', node: 'n1', id: 'x', purpose: 'disarm', forMs: 60_000 } as const;
const DISARM = {
  kind: 'disarm',
  forMs: 60_000,
  expiresAtMs: 9,
  by: 'me',
} as const;
const ARM = { kind: 'arm', by: 'me' } as const;
const VOUCH = { kind: 'vouch', nodes: ['n1'], groups: ['web'], by: 'me' } as const;
const FAILOVER = assign('web', 1, 'n2');

const held = (id: string): Command => ({ kind: 'extension-held', node: 'n1', id });
const end = (id: string): Command => ({ kind: 'end-extension', node: 'n1', id, detail: '' });
const extended = applyAll(serving, DISARM, EXTEND);
const extensionIn = (state: ClusterState) => extensionOf(state, group(state));
const eventsAfter = (state: ClusterState, ...commands: Command[]) =>
  applyAll(state, ...commands)
    .history.slice(state.history.length)
    .map(({ event }) => event);

describe('the log refuses an extension', () => {
  it('for a node that is no member', () => {
    expect(refusal(serving, { ...EXTEND, node: 'n9' })).toBe('UNKNOWN_NODE');
  });

  it('that would replace another one', () => {
    expect(refusal(extended, { ...EXTEND, id: 'y', forMs: 1 })).toBe('LEASE_EXTENDED');
  });
});

describe('an extension keeps the epoch from the leader', () => {
  it.each<[string, Command[]]>([
    ['that planned a failover before the commit', []],
    ['after a late end of another extension', [end('w')]],
    ['after another node has found nothing of it', [{ kind: 'vacated', ...GUARD, node: 'n2' }]],
    ['after an `arm`', [ARM]],
    ['after the report of a silent owner', [{ kind: 'owner-silent', node: 'n1', isSilent: true }]],
    ['after a release', [{ kind: 'release', ...GUARD, to: 'n2', reason: 'move', by: 'me' }]],
    [
      'after a failed adoption without a proof of the stop',
      [{ kind: 'takeover-failed', ...ON_N1, code: 'OWNER_RESTARTED', detail: '' }],
    ],
  ])('%s', (_, commands) => {
    const state = applyAll(extended, ...commands);
    expect(refusal(state, FAILOVER)).toBe('LEASE_EXTENDED');
    expect(refusal(state, { kind: 'expired', ...GUARD, detail: '' })).toBe('LEASE_EXTENDED');
  });
});

it('an extension keeps no group that had left its node, and each one that comes later', () => {
  const late = applyAll(serving, FAILOVER, EXTEND);
  expect(extensionIn(late)).toBeNull();
  const back = applyAll(late, assign('web', 2, 'n1'));
  expect(refusal(back, assign('web', 3, 'n2'))).toBe('LEASE_EXTENDED');
});

it('an extension outlasts a `recover` without its node', () => {
  const recover = { kind: 'recover', survivors: ['n2'], epochJump: 9, by: 'me' } as const;
  expect(extensionIn(applyAll(extended, recover))?.id).toBe('x');
});

describe('the next owner gets the group, and no extension', () => {
  it.each<[string, Command]>([
    ['after the end of the extension', end('x')],
    ['after a `confirm-off`', VOUCH],
    ['after its node has found nothing of it', { kind: 'vacated', ...ON_N1 }],
    [
      'after the stop of the epoch',
      { kind: 'stopped', ...ON_N1, clean: true, proof: 'owner', secret: null },
    ],
  ])('%s', (_, command) => {
    const state = applyAll(extended, command, FAILOVER);
    expect([group(state).owner, extensionIn(state)]).toEqual(['n2', null]);
  });
});

describe('an extension counts as held', () => {
  it('only after the report that names it', () => {
    expect(extensionIn(applyAll(extended, held('w')))?.isHeld).toBe(false);
    expect(extensionIn(applyAll(extended, held('x')))?.isHeld).toBe(true);
  });

  it('no longer after a new disarm', () => {
    const state = applyAll(extended, held('x'), { ...DISARM, expiresAtMs: 10 });
    expect(extensionIn(state)).toMatchObject({ id: 'x', isHeld: false });
  });
});

it('repeated reports write one line each into the history', () => {
  const silent = { kind: 'owner-silent', node: 'n1', isSilent: true } as const;
  const reports = [held('x'), silent, { ...silent, isSilent: false }, end('x')];
  const events = eventsAfter(extended, ...reports.flatMap((report) => [report, report]));
  expect(events).toEqual(['extended', 'owner-silent', 'extension-ended']);
});

describe('`arm`', () => {
  it('for an expiry spares a disarm that an operator has renewed meanwhile', () => {
    const renewed = applyAll(extended, { ...DISARM, expiresAtMs: 10 });
    expect(applyAll(renewed, { ...ARM, expiredByMs: 9 }).disarmed?.expiresAtMs).toBe(10);
    expect(applyAll(renewed, { ...ARM, expiredByMs: 10 }).disarmed).toBeUndefined();
  });

  it('changes no group if it names an unknown one', () => {
    expect(refusal(extended, { ...VOUCH, groups: ['web', 'db'] })).toBe('UNKNOWN_GROUP');
  });

  it('with force ends the long lease of the owner, and of no other node', () => {
    const after = applyAll(extended, { ...EXTEND, node: 'n2' }, VOUCH);
    expect(Object.keys(after.extensions ?? {})).toEqual(['n2']);
    expect(after.disarmed).toEqual(extended.disarmed);
  });
});
