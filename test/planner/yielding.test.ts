/** A read replica never keeps a more important group down, and `apart` holds all the while. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import type { GroupDefinition } from '../../src/cluster/definition.ts';
import { READ_REPLICA_LEVEL } from '../../src/cluster/level.ts';
import { DEFAULT_POLICY, type GroupPolicy } from '../../src/cluster/policy.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { whatIf } from '../../src/operator/what-if/what-if.ts';
import { canMove } from '../../src/planner/move.ts';
import { applyAll, assign, definition, founded, mode, resource } from '../cluster/a-cluster.ts';
import { alive, dead, Leader, TIMEOUTS } from './a-plan.ts';

const REPLICA = { ...resource('copy', 'postgresql'), parameters: { role: 'read-replica' } };

function groupOf(
  name: string,
  policy: Partial<GroupPolicy>,
  ...more: GroupDefinition['resources']
) {
  const { resources } = definition(name);
  const whole = { ...DEFAULT_POLICY, ...policy };
  return { group: name, preferred: [], policy: whole, resources: [...resources, ...more] };
}

const db = (policy: Partial<GroupPolicy> = {}) => groupOf('db', policy);
const reports = (policy: Partial<GroupPolicy> = {}, ...more: GroupDefinition['resources']) =>
  groupOf('reports', { apart: ['db'], ...policy }, REPLICA, ...more);

/** `db` is served by n1, and the others by n3. They are defined first, so no tie favours `db`. */
function served(main: GroupDefinition, ...others: readonly GroupDefinition[]): ClusterState {
  const commands = [...others, main].flatMap((each, at): Command[] => {
    const [group, node] = [each.group, each === main ? 'n1' : 'n3'];
    return [
      { kind: 'define-group', definition: each, expectedRevision: 0, by: 'op' },
      assign(group, 0, node),
      { kind: 'serving', group, expectedEpoch: at + 1, node, timings: [] },
    ];
  });
  const capacity = {
    kind: 'set-capacity',
    node: 'n3',
    capacity: { memory: 10 },
    by: 'op',
  } as const;
  return applyAll({ ...founded, level: READ_REPLICA_LEVEL, groups: {} }, capacity, ...commands);
}

function leaderOf(state: ClusterState, ...deadNodes: readonly string[]): Leader {
  const seen = ['n1', 'n2', 'n3'].map((node) => {
    const all = Object.entries(state.groups);
    const groups = all.flatMap(([group, { owner, epoch }]) =>
      owner === node ? { group, epoch, state: 'serving' as const } : [],
    );
    const eligible = all.flatMap(([group, { owner }]) => (owner === node ? [] : group));
    const gone = dead(5_000, { proofOfDeath: true });
    return [node, deadNodes.includes(node) ? gone : alive({ groups, eligible })] as const;
  });
  return new Leader(state, Object.fromEntries(seen));
}

function predicted(state: ClusterState, ...events: readonly string[]) {
  const snapshot = { state, view: leaderOf(state).view(), timeouts: TIMEOUTS, wallMs: 0 };
  const result = whatIf(snapshot, events);
  if (!result.ok) throw new Error(result.error.detail);
  return { ...result.value, whats: result.value.steps.map(({ what }) => what) };
}

const ONLY_N3 = ['n2 standby', 'n1 dies'];

describe('when only the node of the replica is left', () => {
  it('the replica stops first, and then waits', () => {
    const { whats, steps, owners, waiting } = predicted(served(db(), reports()), ...ONLY_N3);
    expect(whats).toEqual(['reports is stopped on n3', 'db goes from n1 to n3, as failover']);
    expect(steps[0]?.why).toContain('makes way for db');
    expect(owners).toEqual({ db: 'n3', reports: null });
    expect(waiting).toMatchObject([
      { group: 'reports', why: expect.stringContaining('beside db') },
    ]);
  });

  const ownData = resource('own', 'redis');
  it.each<[string, boolean, GroupDefinition, GroupDefinition]>([
    ['that starts after the group', true, db(), reports({ after: ['db'] })],
    ['that the group names', true, db({ apart: ['reports'] }), reports({ apart: [] })],
    ['with the higher priority', false, db(), reports({ priority: 1 })],
    ['beside a primary', false, db(), reports({}, ownData)],
    ['beside a primary, with the lower priority', true, db({ priority: 1 }), reports({}, ownData)],
    ['that the group starts after', false, db({ after: ['reports'] }), reports()],
    ['without the role', false, db({ priority: 1 }), groupOf('reports', { apart: ['db'] })],
  ])('a replica %s yields: %s', (_, yields, main, replica) => {
    const { owners } = predicted(served(main, replica), ...ONLY_N3);
    expect(owners['db'] === 'n3').toBe(yields);
    expect(owners['reports']).toBe(yields ? null : 'n3');
  });

  it('only as many replicas stop as the capacity demands, the least important first', () => {
    const copy = (name: string, priority: number) =>
      groupOf(name, { uses: { memory: 4 }, priority }, REPLICA);
    const state = served(db({ uses: { memory: 5 } }), copy('a', -2), copy('b', -1));
    expect(predicted(state, ...ONLY_N3).owners).toEqual({ db: 'n3', a: null, b: 'n3' });
  });

  it('the replica stays if another group would still be in the way', () => {
    const state = served(db(), reports(), groupOf('mail', { apart: ['db'] }));
    expect(predicted(state, ...ONLY_N3).whats).toEqual([]);
  });

  it('a replica does not take its node back for a group that runs with it', () => {
    const state = served(db(), reports(), groupOf('charts', { with: ['reports'] }));
    const { whats, owners } = predicted(state, ...ONLY_N3);
    expect(owners).toMatchObject({ db: 'n3', reports: null });
    expect(whats).toHaveLength(2);
  });

  it('a replica in maintenance stays', () => {
    const state = applyAll(
      served(db(), reports()),
      mode({ kind: 'group', group: 'reports' }, 'maintenance'),
    );
    expect(predicted(state, ...ONLY_N3).whats).toEqual([]);
  });

  it('a group that has failed on its own node gets that node too', () => {
    const { owners } = predicted(served(db(), reports()), 'n2 dies', 'group db fails');
    expect(owners).toEqual({ db: 'n3', reports: 'n1' });
  });

  it('the group is assigned only after the stop, and the replica does not slip in meanwhile', () => {
    const standby = mode({ kind: 'node', node: 'n2' }, 'standby');
    const leader = leaderOf(applyAll(served(db(), reports()), standby), 'n1');
    expect(leader.plan()).toEqual(['release reports@1 to nobody', 'db waits: WAITS_FOR_GROUP']);
    leader.state = applyAll(leader.state, leader.command() as Command);
    expect(leader.plan().filter((line) => !line.includes('waits'))).toEqual([]);
    const stop = { group: 'reports', expectedEpoch: 1, node: 'n3', clean: true } as const;
    leader.state = applyAll(leader.state, {
      kind: 'stopped',
      ...stop,
      proof: 'owner',
      secret: null,
    });
    leader.seen = { ...leader.seen, n3: alive({ eligible: ['db', 'reports'] }) };
    expect(leader.plan()).toEqual([
      expect.stringMatching(/^assign db@2 to n3/),
      'reports waits: NO_ELIGIBLE_NODE',
    ]);
    leader.inFlight.add('assign:db');
    expect(leader.plan()).toEqual(['reports waits: WAITS_FOR_GROUP']);
  });
});

it('a replica without a node does not take that of a group that restarts, unless the group stays away', () => {
  const onN1 = { group: 'db', expectedEpoch: 1, node: 'n1' } as const;
  const state = applyAll(
    served(db()),
    { kind: 'define-group', definition: reports(), expectedRevision: 0, by: 'op' },
    { kind: 'release', group: 'db', expectedEpoch: 1, to: null, reason: 'restart', by: 'op' },
  );
  const leader = new Leader(state, {
    n1: alive({ eligible: ['reports'] }),
    n2: alive(),
    n3: alive(),
  });
  leader.state = applyAll(state, {
    kind: 'stopped',
    ...onN1,
    clean: true,
    proof: 'owner',
    secret: null,
  });
  expect(leader.plan()).toContain('reports waits: WAITS_FOR_GROUP for 10000');
  leader.now += 10_000;
  expect(leader.plan()).toContain('assign reports@0 to n1: boot, boot');
});

describe('while the group has another place', () => {
  const state = served({ ...db({ failback: 'now' }), preferred: ['n3'] }, reports());

  it('a failover goes there, even from a preferred node', () => {
    expect(predicted(state, 'n1 dies').owners).toEqual({ db: 'n2', reports: 'n3' });
  });

  it('neither a failback, nor a standby, nor a move stops the replica', () => {
    expect(predicted(state).whats).toEqual([]);
    expect(predicted(state, 'n2 standby', 'n1 standby').whats).toEqual([]);
    const question = { state, view: leaderOf(state).view(), maxPreflightAgeMs: 1_000 };
    expect(canMove(question, 'db', 'n3')).toMatchObject({ error: { code: 'NODE_NOT_ELIGIBLE' } });
  });
});
