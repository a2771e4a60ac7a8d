/** Which `start`, `stop`, `restart` and `member confirm-off` the cluster accepts. */
import { expect, it } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { confirmOff } from '../../src/planner/confirm-off.ts';
import { canRestart, canStart, canStop } from '../../src/planner/group-verbs.ts';
import { applyAll, founded, group, mode, releaseTo, serving } from '../cluster/a-cluster.ts';
import { alive, dead, Leader, type Seen } from './a-plan.ts';

const WEB = { kind: 'group', group: 'web' } as const;
const CLUSTER = { kind: 'cluster' } as const;
const OWNER = { kind: 'node', node: 'n1' } as const;

const answers = (state: ClusterState, name = 'web') =>
  [canStart, canStop, canRestart].map((check) => {
    const result = check(state, name);
    return result.ok ? 'ok' : result.error.code;
  });

it.each<[string, readonly Command[], readonly string[]]>([
  ['is served', [], ['ok', 'ok', 'ok']],
  ['is stopped', [mode(WEB, 'standby')], ['ok', 'ok', 'GROUP_STANDBY']],
  ['is in maintenance', [mode(WEB, 'maintenance')], ['ok', 'ok', 'IN_MAINTENANCE']],
  ['is moving', [releaseTo('n2')], ['ok', 'ok', 'WRONG_PHASE']],
  ['runs on a node in standby', [mode(OWNER, 'standby')], ['ok', 'ok', 'NODE_NOT_ELIGIBLE']],
  [
    'runs on a node in maintenance',
    [mode(OWNER, 'maintenance')],
    ['ok', 'IN_MAINTENANCE', 'IN_MAINTENANCE'],
  ],
  [
    'is in a cluster in standby',
    [mode(CLUSTER, 'standby')],
    ['GROUP_STANDBY', 'ok', 'GROUP_STANDBY'],
  ],
  [
    'is stopped in a cluster in maintenance',
    [mode(WEB, 'standby'), mode(CLUSTER, 'maintenance')],
    ['IN_MAINTENANCE', 'IN_MAINTENANCE', 'IN_MAINTENANCE'],
  ],
])('start, stop and restart of a group that %s', (_situation, commands, expected) => {
  expect(answers(applyAll(serving, ...commands))).toEqual(expected);
});

it('a group without an owner cannot be restarted, and an unknown one takes no verb', () => {
  expect(answers(founded)).toEqual(['ok', 'ok', 'WRONG_PHASE']);
  expect(answers(founded, 'nobody')).toEqual(Array(3).fill('UNKNOWN_GROUP'));
});

function confirmed(formerOwners: readonly string[], n1: Seen, machines: readonly string[]) {
  const powerDuties = formerOwners.map((node) => ({ epoch: 0, node, bootId: '' }));
  const state = { ...founded, groups: { web: { ...group(founded), powerDuties } } };
  const { view } = new Leader(state, { n1, n2: alive(), n3: dead() }).input();
  const result = confirmOff(state, { ...view, self: 'n2' }, machines);
  return result.ok ? result.value.groups : result.error.code;
}

it('a confirmation covers only the machines that it names', () => {
  expect(confirmed(['n1'], dead(), ['n1'])).toEqual(['web']);
  expect(confirmed(['n1'], dead(), ['n3'])).toEqual([]);
  expect(confirmed(['n1', 'n3'], dead(), ['n1'])).toBe('POWER_FENCE_FAILED');
  expect(confirmed(['n1', 'n3'], dead(), ['n1', 'n3'])).toEqual(['web']);
  expect(confirmed(['n1 (replaced)'], alive(), ['n1 (replaced)'])).toEqual(['web']);
  expect(confirmed(['n1'], dead(), ['nobody'])).toBe('UNKNOWN_NODE');
});

it('a machine that any node still hears cannot be confirmed as off', () => {
  expect(confirmed(['n1'], alive(), ['n1'])).toBe('NODE_STILL_RUNNING');
  expect(confirmed(['n1'], dead(250, { heardByOthers: true }), ['n1'])).toBe('NODE_STILL_RUNNING');
  expect(confirmed(['n2'], dead(), ['n2'])).toBe('NODE_STILL_RUNNING');
});
