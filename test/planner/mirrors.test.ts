/** The planner gives a group only to a current leg, and goes on as soon as a copy has ended. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import { groupsChanged } from '../../src/planner/focus.ts';
import { canSetRole } from '../../src/planner/voters/change-role.ts';
import { planMembership } from '../../src/planner/voters/plan-membership.ts';
import { applyAll, assign, member, mode, refusal, stoppedN1 } from '../cluster/a-cluster.ts';
import {
  alone,
  create,
  join,
  n2Incomplete,
  n2Stale,
  notCreated,
  redundant,
  synced,
  trust,
} from './a-mirrored-group.ts';
import { alive, dead, Leader, runs } from './a-plan.ts';

const ready = alive({ eligible: ['web'] });

it('a first start does not wait for a preferred node whose leg cannot serve', () => {
  const leader = new Leader(applyAll(notCreated, create('n2')), {
    n1: alive(),
    n2: ready,
    n3: dead(null),
  });
  leader.leaderSinceMs = leader.now;
  expect(leader.plan()).toEqual(['assign web@0 to n2: boot, boot']);
});

it('a group waits for the dead node with the only current leg, until an operator trusts the other', () => {
  const leader = new Leader(n2Stale, { n1: dead(), n2: ready, n3: ready });
  expect(leader.plan()).toEqual(['web waits: NO_ELIGIBLE_NODE']);
  leader.state = applyAll(n2Stale, trust('n2'));
  expect(leader.command()).toMatchObject({ kind: 'assign', node: 'n2' });
});

it('a node in standby keeps its group until the copy has ended', () => {
  const state = applyAll(n2Incomplete, mode({ kind: 'node', node: 'n1' }, 'standby'));
  const leader = new Leader(state, { n1: alive(runs(1)), n2: ready, n3: ready });
  expect(leader.plan()).toEqual(['web waits: NO_ELIGIBLE_NODE']);
  leader.state = applyAll(state, synced('n1', 2));
  expect(leader.plan()).toEqual(['release web@1 to n2']);
});

it('a group that fails on its new owner goes back as soon as the old leg is current', () => {
  const onN2 = { group: 'web', expectedEpoch: 2, node: 'n2' };
  const failed = applyAll(
    redundant,
    assign('web', 1, 'n2'),
    alone('n2', 2),
    { ...stoppedN1, ...onN2 },
    { kind: 'takeover-failed', ...onN2, code: 'APPLICATION_EXITED', detail: '' },
  );
  const leader = new Leader(failed, { n1: ready, n2: ready, n3: ready });
  leader.now = leader.leaderSinceMs + 1_000;
  expect(leader.plan()).toEqual(['web waits: GROUP_RESTS for 29000']);
  leader.state = applyAll(failed, join('n1', 2), synced('n2', 2));
  expect(leader.command()).toMatchObject({ kind: 'assign', node: 'n1' });
});

it('an owner that goes alone ahead of an `assign` keeps its group', () => {
  const leader = new Leader(redundant, { n1: dead(), n2: ready, n3: ready });
  const proposed = leader.command() as Command;
  expect(proposed).toMatchObject({ kind: 'assign', node: 'n2' });
  expect(refusal(n2Stale, proposed)).toBe('MIRROR_LEG_STALE');
  leader.state = n2Stale;
  expect(leader.plan()).toEqual(['web waits: NO_ELIGIBLE_NODE']);
  leader.seen = { ...leader.seen, n1: alive(runs(1)) };
  expect(leader.plan()).toEqual([]);
});

it.each([synced('n1', 2), trust('n1')])('$kind brings a plan over all groups', (command) => {
  expect(groupsChanged(n2Incomplete, applyAll(n2Incomplete, command), 'web')).toBeUndefined();
});

describe('the member with the only current leg', () => {
  const everybody = new Set(['n1', 'n2', 'n3']);

  it('may not leave, although the other one may', () => {
    expect(canSetRole(n2Stale, everybody, 'n1', 'leaving')).toEqual({
      ok: false,
      error: { code: 'MIRROR_LAST_LEG', detail: 'n1 has the only current leg of web/disk' },
    });
    expect(canSetRole(n2Stale, everybody, 'n1', 'learner').ok).toBe(true);
    expect(canSetRole(n2Stale, everybody, 'n2', 'leaving').ok).toBe(true);
    expect(canSetRole(redundant, everybody, 'n1', 'leaving').ok).toBe(true);
  });

  describe('and a lost system', () => {
    const terms = { node: 'n1', role: 'voter', expiresAtMs: 1, by: 'op' } as const;
    const replaces = member(1).peerId;
    const invited = applyAll(n2Stale, { kind: 'invite', peerId: 'once', replaces, ...terms });

    it('may be replaced, but not while it is alive', () => {
      const others = new Set(['n2', 'n3']);
      expect(canSetRole(invited, others, 'n1', 'leaving').ok).toBe(true);
      expect(canSetRole(invited, everybody, 'n1', 'leaving').ok).toBe(false);
      expect(canSetRole(n2Stale, others, 'n1', 'leaving').ok).toBe(false);
    });

    it('gives its group up when its lease has run out, and leaves no current leg', () => {
      const leaving = applyAll(invited, {
        kind: 'set-role',
        node: 'n1',
        role: 'leaving',
        by: 'op',
      });
      const leader = new Leader(leaving, { n1: dead(), n2: ready, n3: ready });
      leader.now = leader.leaderSinceMs + 1;
      expect(leader.plan()).toEqual([expect.stringMatching(/^web waits: OWNER_STOPPING for/)]);
      leader.now += 60_000;
      const { mirrors } = applyAll(leaving, leader.command() as Command, {
        kind: 'remove-member',
        node: 'n1',
      });
      expect(mirrors?.['web/disk']?.legs).toMatchObject({
        n1: { state: 'stale' },
        n2: { state: 'stale' },
      });
    });
  });

  it('stays until the copy has ended, if it was leaving already', () => {
    const state = applyAll(n2Incomplete, stoppedN1, {
      kind: 'set-role',
      node: 'n1',
      role: 'leaving',
      by: 'op',
    });
    const input = {
      self: 'n2',
      configuration: { voters: ['n2', 'n3'], outgoing: [], learners: ['n1'] },
      settled: true,
      transferring: false,
      alive: everybody,
      caughtUp: everybody,
      eligibleToLead: everybody,
      failedTransfers: 0,
      inFlight: new Set<string>(),
    };
    expect(refusal(state, { kind: 'remove-member', node: 'n1' })).toBe('MIRROR_LAST_LEG');
    expect(planMembership({ ...input, state })).toMatchObject({
      step: { kind: 'nothing' },
      waiting: [{ node: 'n1', code: 'MIRROR_LAST_LEG' }],
    });
    expect(planMembership({ ...input, state: applyAll(state, synced('n1', 2)) })).toMatchObject({
      step: { kind: 'change', target: { learners: [] } },
      waiting: [],
    });
  });
});
