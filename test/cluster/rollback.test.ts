import { describe, expect, it } from 'vitest';
import { apply } from '../../src/cluster/apply/apply.ts';
import type { Command } from '../../src/cluster/command.ts';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import { NEW_PROGRAM_LEVEL } from '../../src/cluster/level.ts';
import { newAddressesOf } from '../../src/cluster/new-addresses.ts';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { isUnproven, nextOwnersDefinition } from '../../src/cluster/rollback.ts';
import { type ClusterState, FORMER_LIMIT, stateSchema } from '../../src/cluster/state.ts';
import { ROLLBACK_LEVEL } from '../../src/cluster/upgrade/levels.ts';
import { changesFor } from '../../src/cluster/wanted/wanted.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { whyRestartIsUnsafe } from '../../src/planner/unsafe-restart.ts';
import { changed, resource } from '../owner/a-run.ts';
import { applyAll, assign, founded } from './a-cluster.ts';

type Resources = readonly ResourceDefinition[];

const IP = { ...resource('ip', 'floating-ip', []), parameters: { address: '192.0.2.1/24' } };
const PROVEN = [resource('lun', 'disk', []), IP, resource('db', 'postgresql', ['lun', 'ip'])];
const MISTYPED = changed(PROVEN, 'db', { parameters: { port: 1 } });
const GUARD = { group: 'shop', expectedEpoch: 1, node: 'n1' } as const;
const NOTHING_ELSE = { gone: [], capacities: {}, prune: false };

const shop = ({ groups }: ClusterState) => assertDefined(groups['shop'], 'the group');

function commandFor(
  state: ClusterState,
  resources: Resources,
  { group = 'shop', isDown = false } = {},
) {
  const wanted = { groups: [{ group, preferred: [], resources }], ...NOTHING_ELSE };
  return assertDefined(changesFor(state, wanted, 't', isDown ? [group] : [])[0], 'a change')
    .command;
}

const edited = (state: ClusterState, resources: Resources, isDown = false) =>
  applyAll(state, commandFor(state, resources, { isDown }));

function reported(state: ClusterState, failing: string | null, hasLeftovers = false) {
  const failure =
    failing === null ? null : { resource: failing, code: 'START_FAILED', detail: 'oops' };
  const { revision, epoch: expectedEpoch, owner } = shop(state);
  const guard = { group: 'shop', expectedEpoch, node: owner ?? '' };
  return applyAll(state, { kind: 'edited', ...guard, revision, failure, hasLeftovers });
}

const starting = (level: number) =>
  applyAll(edited({ ...founded, level }, PROVEN), assign('shop', 0, 'n1'));
const servingAt = (level: number) =>
  applyAll(starting(level), { kind: 'serving', ...GUARD, timings: [] });
const SERVING = servingAt(NEW_PROGRAM_LEVEL);

it('a critical resource that fails brings the proven resources back, with its error', () => {
  const state = reported(edited(SERVING, MISTYPED), 'db');
  expect(shop(state)).toMatchObject({
    definition: { resources: PROVEN },
    revision: 3,
    failedEdit: { revision: 2, failure: { detail: 'oops' }, isRolledBack: true },
  });
  expect(state.history.at(-1)?.detail).toMatch(
    /^revision 2 has failed, and is rolled back: db.*oops/,
  );
  expect(whyRestartIsUnsafe(state, shop(state))).toBeNull();
  expect(shop(reported(state, null)).edit).toBeUndefined();
  expect(shop(edited(state, MISTYPED)).failedEdit).toBeUndefined();
});

it.each<[string, Command]>([
  ['a failover', assign('shop', 1, 'n2')],
  ['a stop', { kind: 'stopped', ...GUARD, clean: true, proof: 'owner', secret: null }],
  ['a failure', { kind: 'takeover-failed', ...GUARD, code: 'DISK_FENCED', detail: '' }],
])('%s during an edit rolls it back', (_, command) => {
  const editing = edited(SERVING, MISTYPED);
  expect(nextOwnersDefinition(shop(editing)).resources).toEqual(PROVEN);
  const { definition, failedEdit } = shop(applyAll(editing, command));
  expect([definition.resources, failedEdit]).toEqual([
    PROVEN,
    { revision: 2, failure: null, isRolledBack: true },
  ]);
});

it('the next owner tells the history of that rollback', () => {
  const state = reported(applyAll(edited(SERVING, MISTYPED), assign('shop', 1, 'n2')), null);
  expect(state.history.at(-1)?.detail).toMatch(/revision 2 was rolled back/);
});

it('an edit that has worked stays through a failover', () => {
  const state = applyAll(reported(edited(SERVING, MISTYPED), null), assign('shop', 1, 'n2'));
  expect(shop(state).definition.resources).toEqual(MISTYPED);
});

it('an optional resource that fails undoes nothing', () => {
  const wanted = [...PROVEN, { ...resource('mail', 'steps', []), critical: false } as const];
  const { definition, edit, failedEdit } = shop(reported(edited(SERVING, wanted), 'mail'));
  expect([definition.resources, edit, failedEdit?.isRolledBack]).toEqual([
    wanted,
    undefined,
    false,
  ]);
});

it.each([
  ['is starting', starting(ROLLBACK_LEVEL), false],
  ['is not served by its owner', SERVING, true],
])('a group that %s takes a definition for good', (_, state, isDown) => {
  const repaired = applyAll(edited(state, MISTYPED, isDown), assign('shop', 1, 'n2'));
  expect(shop(repaired).definition.resources).toEqual(MISTYPED);
});

it('a group that is down only for an open edit still returns to what has served', () => {
  const again = edited(
    edited(SERVING, MISTYPED),
    changed(PROVEN, 'db', { parameters: { port: 2 } }),
    true,
  );
  expect(shop(reported(again, 'db')).definition.resources).toEqual(PROVEN);
});

it.each([
  ['in place', reported(edited(SERVING, MISTYPED), 'db')],
  ['on the next owner', applyAll(edited(SERVING, MISTYPED), assign('shop', 1, 'n2'))],
])('a group that is returning %s keeps its way back through a second edit', (_, returning) => {
  expect(shop(reported(edited(returning, MISTYPED, true), 'db')).definition.resources).toEqual(
    PROVEN,
  );
});

it('a group whose rollback has failed takes a definition for good, and the plan says so', () => {
  const stuck = reported(reported(edited(SERVING, MISTYPED), 'db'), 'db', true);
  const wanted = {
    groups: [{ group: 'shop', preferred: [], resources: MISTYPED }],
    ...NOTHING_ELSE,
  };
  expect(changesFor(stuck, wanted, 't', ['shop'])).toMatchObject([{ isForGood: true }]);
  expect(shop(reported(edited(stuck, MISTYPED, true), 'db')).definition.resources).toEqual(
    MISTYPED,
  );
});

it('the longest series of edits leaves a state that every member can read', () => {
  let state = SERVING;
  for (let port = 1; port <= FORMER_LIMIT; port += 1)
    state = edited(state, changed(PROVEN, 'db', { parameters: { port } }));
  expect(stateSchema.safeParse(reported(state, 'db')).error).toBeUndefined();
});

it('both addresses stay claimed until the owner has returned', () => {
  const other = { ...IP, parameters: { address: '192.0.2.2/24' } };
  const state = reported(edited(SERVING, changed(PROVEN, 'ip', other)), 'ip');
  const isFree = (now: ClusterState, address: ResourceDefinition) =>
    apply(now, 9, commandFor(now, [address], { group: 'rival' })).outcome.ok;
  expect([isFree(state, IP), isFree(state, other)]).toEqual([false, false]);
  expect(isFree(reported(state, null), other)).toBe(true);
});

it('a failover does not probe the address that has served, because a frozen owner may answer for it', () => {
  const editing = edited(
    SERVING,
    changed(PROVEN, 'ip', { parameters: { address: '192.0.2.2/24' } }),
  );
  expect(newAddressesOf(shop(editing))).toEqual(['ip']);
  expect(newAddressesOf(shop(applyAll(editing, assign('shop', 1, 'n2'))))).toEqual([]);
});

it('a renamed service gets its record of the data back', () => {
  const renamed = edited(SERVING, changed(PROVEN, 'db', { name: 'main' }));
  expect(shop(reported(renamed, 'main')).serviceData).toEqual(shop(SERVING).serviceData);
});

it('an edit of feature level 2 is never rolled back, also after the upgrade', () => {
  const upgraded = applyAll(edited(servingAt(2), MISTYPED), {
    kind: 'set-level',
    level: ROLLBACK_LEVEL,
  });
  const state = applyAll(reported(upgraded, 'db'), assign('shop', 1, 'n2'));
  expect(shop(state)).toMatchObject({
    definition: { resources: MISTYPED },
    edit: { failure: { resource: 'db' } },
  });
});

it('an edit that also takes the group off its owner waits for the stop', () => {
  const policy = { ...DEFAULT_POLICY, never: ['n1'] };
  const wanted = {
    groups: [{ group: 'shop', preferred: [], policy, resources: MISTYPED }],
    ...NOTHING_ELSE,
  };
  expect(changesFor(SERVING, wanted, 't')).toMatchObject([{ command: { whenDown: true } }]);
});

describe('an edit with a new program', () => {
  const UPGRADED = changed(PROVEN, 'db', { parameters: { program: '/opt/19/postgres' } });
  const WITH_EXPORTER = [...UPGRADED, resource('exporter', 'application', ['db'])];
  const planOf = (state: ClusterState) =>
    changesFor(
      state,
      { groups: [{ group: 'shop', preferred: [], resources: UPGRADED }], ...NOTHING_ELSE },
      't',
    );

  it('is announced by the plan', () => {
    expect(planOf(SERVING)).toMatchObject([{ newPrograms: ['db'], command: { inPlace: true } }]);
  });

  it('stays when it fails, and its owner retries it', () => {
    const group = shop(reported(edited(SERVING, UPGRADED), 'db'));
    expect(group).toMatchObject({
      definition: { resources: UPGRADED },
      edit: { failure: { resource: 'db' }, newPrograms: ['db'] },
    });
    expect([isUnproven(group), group.failedEdit]).toEqual([true, undefined]);
  });

  it('loses only the addition that has failed', () => {
    const state = reported(edited(SERVING, WITH_EXPORTER), 'exporter');
    expect(shop(state).definition.resources).toEqual(UPGRADED);
    expect(state.history.at(-1)?.detail).toMatch(/rolled back, except for the new program of db/);
    // The owner may not have stopped either of them yet.
    expect(shop(state).edit?.former.map(({ resources }) => resources)).toEqual([
      PROVEN,
      WITH_EXPORTER,
    ]);
  });

  it('is what the standbys check, and what the next owner starts', () => {
    const editing = edited(SERVING, WITH_EXPORTER);
    expect(nextOwnersDefinition(shop(editing)).resources).toEqual(UPGRADED);
    expect(shop(applyAll(editing, assign('shop', 1, 'n2'))).definition.resources).toEqual(UPGRADED);
  });

  it('outlasts the rollback of a second edit', () => {
    const state = reported(edited(edited(SERVING, UPGRADED), WITH_EXPORTER), 'exporter');
    expect(shop(state).definition.resources).toEqual(UPGRADED);
  });

  it('stops the group while a member of feature level 3 would roll it back', () => {
    expect(planOf(servingAt(ROLLBACK_LEVEL))).toMatchObject([{ command: { whenDown: true } }]);
  });

  it('replays as it ran, in a log of feature level 3', () => {
    const editing = applyAll(servingAt(ROLLBACK_LEVEL), commandFor(SERVING, UPGRADED));
    expect(shop(reported(editing, 'db')).definition.resources).toEqual(PROVEN);
  });
});
