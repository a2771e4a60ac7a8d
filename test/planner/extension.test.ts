/** What the leader does about a group with an extended lease. `web` is served by n1 in epoch 1. */
import { expect, it } from 'vitest';
import type { ClusterState } from '../../src/cluster/state.ts';
import { tendDisarmed } from '../../src/planner/extension.ts';
import { applyAll, serving } from '../cluster/a-cluster.ts';
import { alive, dead, Leader, runs, type Seen } from './a-plan.ts';

const EXTEND = { kind: 'extend', node: 'n1', id: 'x', forMs: 60_000 } as const;
const EXPIRES_MS = 1_000_000;
const SILENT = { kind: 'owner-silent', node: 'n1', isSilent: true } as const;

const restarting = applyAll(serving, { ...EXTEND, purpose: 'restart' });
const disarmed = applyAll(
  serving,
  { kind: 'disarm', forMs: 60_000, expiresAtMs: EXPIRES_MS, by: 'me' },
  { ...EXTEND, purpose: 'disarm' },
);

function aLeader(state: ClusterState, owner: Seen): Leader {
  return new Leader(state, { n1: owner, n2: alive({ eligible: ['web'] }), n3: alive() });
}

function tended(state: ClusterState, owner: Seen, wallMs = 0) {
  return tendDisarmed({ ...aLeader(state, owner).input(), wallMs }).map(({ command }) => command);
}

it('a daemon that is proven dead during its restart keeps its group until the extension ends', () => {
  const leader = aLeader(restarting, dead(12, { proofOfDeath: true }));
  expect(leader.plan()).toEqual(['web waits: LEASE_EXTENDED']);
  expect(leader.last?.refused).toEqual([]);
  expect(leader.last?.waiting[0]?.why).toContain('the daemon on n1 is restarting');
  const end = { kind: 'end-extension', node: 'n1', id: 'x', detail: '' } as const;
  leader.state = applyAll(restarting, end);
  expect(leader.plan()).toEqual(['assign web@1 to n2: failover, proof-of-death']);
});

it('the leader reports a disarmed owner that is dead, and names the remedy', () => {
  const leader = aLeader(disarmed, dead());
  expect(leader.plan()).toEqual(['owner-silent', 'web waits: LEASE_EXTENDED']);
  expect(leader.last?.waiting[0]?.why).toMatch(/^n1 was disarmed.*holdfast member confirm-off n1/);
});

it('the leader reports the silence once, and takes it back when the owner returns', () => {
  const reported = applyAll(disarmed, SILENT);
  expect(tended(disarmed, dead())).toEqual([SILENT]);
  expect(tended(reported, dead())).toEqual([]);
  expect(tended(reported, alive(runs(1)))).toEqual([{ ...SILENT, isSilent: false }]);
});

it('a disarmed owner that is only suspect raises no alarm', () => {
  expect(tended(disarmed, dead(210, { state: 'suspect' }))).toEqual([]);
});

it('the leader arms an expired disarm and vouches for no machine, because its wall clock may be wrong', () => {
  expect(tended(disarmed, alive(runs(1)), EXPIRES_MS - 1)).toEqual([]);
  expect(tended(disarmed, alive(runs(1)), EXPIRES_MS)).toEqual([
    { kind: 'arm', expiredByMs: EXPIRES_MS, by: 'expiry' },
  ]);
});
