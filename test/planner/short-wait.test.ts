/** n2 owns `web` and is dark. Its last grant is 100 ms old. */
import { expect, it } from 'vitest';
import type { GroupDefinition } from '../../src/cluster/definition.ts';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { shortWait } from '../../src/planner/short-wait.ts';
import { applyAll, assign, founded, resource } from '../cluster/a-cluster.ts';
import { alive, dead, L, Leader } from './a-plan.ts';

const state = applyAll(founded, assign('web', 0, 'n2'));
const web = assertDefined(state.groups['web'], 'web');
const SHORT = { shortWaitMs: 50 };

function aLeader(voided = 'n2', limits: object = SHORT): Leader {
  const leader = new Leader(state, {
    n1: alive({ eligible: ['web'] }),
    n2: dead(100, { isDark: true }),
  });
  leader.ledger.limit({ leaseMs: L, clockDrift: 0, ...limits });
  leader.ledger.granted('web', 1, leader.now - 100);
  leader.ledger.voided(voided, leader.now - 10, leader.now);
  return leader;
}

const waitWith = (changes: Partial<GroupDefinition>) =>
  shortWait(aLeader().input(), { ...web, definition: { ...web.definition, ...changes } });

it('a voided lease lets the leader assign at once, with both waits', () => {
  expect(aLeader().command()).toMatchObject({ node: 'n1', leaseRemainderMs: 260, ...SHORT });
});

it('a dark owner keeps its group for the lease unless the voters agree', () => {
  expect(aLeader('n3').plan()).toContain('web waits: OWNER_SUSPECT for 260');
});

it('a grant after the question is not void, be it of this leader or of an earlier one', () => {
  const [own, earlier] = [aLeader(), aLeader()];
  own.ledger.granted('web', 1, own.now - 9);
  earlier.ledger.becameLeader(earlier.now - 9);
  expect([own, earlier].map((leader) => shortWait(leader.input(), web))).toEqual([null, null]);
});

it('the lease of another earlier owner still counts', () => {
  const leader = aLeader();
  leader.ledger.granted('web', 0, leader.now - 200);
  const unfinished = [{ epoch: 0, node: 'n3', secretHash: null }, ...web.unfinished];
  expect(shortWait(leader.input(), { ...web, unfinished })).toEqual({ shortWaitMs: 160 });
});

it('there is no short wait while the nodes may differ in it', () => {
  expect(shortWait(aLeader('n2', {}).input(), web)).toBeNull();
});

it.each(['disk', 'volume', 'power-fence'])('each application must need a fence: %s', (type) => {
  const fenced = [resource('fence', type), resource('app', 'application', ['fence'])];
  const beside = (other: string) => waitWith({ resources: [...fenced, resource('other', other)] });
  expect(['floating-ip', 'systemd', 'unknown'].map(beside)).toEqual([SHORT, null, null]);
});

it('`wait-for-lease` forbids the short wait', () => {
  expect(waitWith({ policy: { ...DEFAULT_POLICY, waitsForLease: true } })).toBeNull();
});

it.each([
  ['an application without a fence', { resources: [resource('app', 'application')] }],
  ['`wait-for-lease`', { policy: { ...DEFAULT_POLICY, waitsForLease: true } }],
])('the dark owner may still run a former definition with %s', (_, changes) => {
  const fenced = web.definition;
  const forbidding = { ...fenced, ...changes };
  const waitAfter = (former: readonly GroupDefinition[], definition = fenced) =>
    shortWait(aLeader().input(), {
      ...web,
      definition,
      edit: { former, proven: fenced, failure: null },
    });
  expect(waitAfter([fenced])).toEqual(SHORT);
  expect(waitAfter([fenced, forbidding, fenced])).toBeNull();
  expect(waitAfter([fenced], forbidding)).toBeNull();
});

it('a new leader that has granted nothing offers the short wait, also if it asked at its horizon', () => {
  const leader = aLeader();
  leader.ledger.becameLeader(leader.now - 10);
  const unfinished = [{ epoch: 7, node: 'n2', secretHash: null }];
  expect(shortWait(leader.input(), { ...web, unfinished })).toEqual(SHORT);
});
