/** The history is for people: idle orders do not fill it, and decisions do without it. */
import { expect, test } from 'vitest';
import { applyEntry } from '../../src/cluster/apply/apply.ts';
import type { Command } from '../../src/cluster/command.ts';
import { leftBehind } from '../../src/cluster/predecessor.ts';
import { revisionsOf } from '../../src/cluster/queries.ts';
import { type ClusterState, INTERRUPTION_LIMIT, REVISION_LIMIT } from '../../src/cluster/state.ts';
import { OUTAGE_LEVEL } from '../../src/cluster/upgrade/levels.ts';
import { withTimeToStart } from '../../src/owner/start-time.ts';
import { applyAll, assign, definition, founded, group, serving } from './a-cluster.ts';

const by = 'ada';
const ONLINE = { kind: 'set-mode', subject: { kind: 'cluster' }, mode: 'online', by } as const;

/** With a history of one line. */
function forgetting(state: ClusterState, ...commands: readonly Command[]): ClusterState {
  return commands.reduce((before, command) => {
    const { state: after, outcome } = applyEntry(before, 99, { command }, 1);
    expect([outcome.ok, after.history.length]).toEqual([true, 1]);
    return after;
  }, state);
}

test.each<Command>([
  { kind: 'set-mode', subject: { kind: 'cluster' }, mode: 'standby', by },
  { kind: 'set-mode', subject: { kind: 'node', node: 'n1' }, mode: 'standby', by },
  { kind: 'set-mode', subject: { kind: 'group', group: 'web' }, mode: 'maintenance', by },
  {
    kind: 'set-mode',
    subject: { kind: 'resource', group: 'web', resource: 'app' },
    mode: 'maintenance',
    by,
  },
  { kind: 'set-capacity', node: 'n1', capacity: { memory: 8 }, by },
  { kind: 'set-interconnect', interconnect: 'net-a', addresses: { n1: '10.0.9.1:7000' }, by },
  { kind: 'arm', by },
])('an order writes a line, and the same order again writes none: %j', (order) => {
  const before = applyAll(serving, {
    kind: 'disarm',
    forMs: 1,
    expiresAtMs: 1,
    by,
  });
  const once = applyAll(before, order);
  expect(once.history).toHaveLength(before.history.length + 1);
  expect(applyAll(once, structuredClone(order))).toEqual(once);
});

test('a new owner knows that the takeover before it was committed', () => {
  const state = forgetting(serving, assign('web', 1, 'n2'));
  expect(leftBehind(group(state))).toMatchObject({ predecessor: 1, predecessorFenced: true });
  const third = forgetting(state, assign('web', 2, 'n3'));
  expect(leftBehind(group(third))).toMatchObject({ predecessor: 2, predecessorFenced: false });
});

test('after a recovery, the first owner does not know which takeover came before it', () => {
  const recover = { kind: 'recover', survivors: ['n2'], epochJump: 9, by } as const;
  const first = forgetting(serving, recover, ONLINE, assign('web', 1, 'n2'));
  expect(leftBehind(group(first)).predecessorFenced).toBe(false);
  const fenced = {
    kind: 'fenced',
    group: 'web',
    expectedEpoch: 11,
    node: 'n2',
    disk: 'disk',
  } as const;
  const second = forgetting(first, fenced, assign('web', 11, 'n2'));
  expect(leftBehind(group(second))).toMatchObject({ predecessor: 11, predecessorFenced: true });
});

test.each([true, false])('a deleted group comes back with its past; clean stop: %s', (clean) => {
  const report = { group: 'web', expectedEpoch: 1, node: 'n1', clean, secret: null };
  const back = forgetting(
    serving,
    { kind: 'stopped', ...report, proof: 'owner' },
    { kind: 'delete-group', group: 'web', by },
    { kind: 'define-group', definition: definition('web'), expectedRevision: 0, by },
    assign('web', 0, 'n2'),
  );
  const disk = { fenced: 1, epochs: [{ epoch: 1, clean }], isComplete: true };
  expect(leftBehind(group(back))).toMatchObject({ clean, diskPasts: { disk } });
});

test('a node doubles its start timeouts for each of its failed starts, until the group serves', () => {
  const attempt = (epoch: number): readonly Command[] => [
    {
      kind: 'takeover-failed',
      group: 'web',
      expectedEpoch: epoch,
      node: 'n1',
      code: 'START_TIMED_OUT',
      detail: '',
    },
    assign('web', epoch, 'n1'),
  ];
  const timeoutIn = (state: ClusterState) =>
    withTimeToStart(definition('web').resources, group(state))[0]?.startTimeoutMs;
  const third = forgetting(founded, assign('web', 0, 'n1'), ...attempt(1), ...attempt(2));
  expect(timeoutIn(third)).toBe(40_000);
  expect(timeoutIn(forgetting(third, assign('web', 3, 'n2')))).toBe(10_000);
  const served = {
    kind: 'serving',
    group: 'web',
    expectedEpoch: 3,
    node: 'n1',
    timings: [],
  } as const;
  expect(timeoutIn(forgetting(third, served, ...attempt(3)))).toBe(10_000);
});

test('a rollback finds the last revisions of a group, and the definition of a deleted one', () => {
  const define = (expectedRevision: number): Command => {
    return {
      kind: 'define-group',
      definition: definition('web', [`n${expectedRevision}`]),
      expectedRevision,
      by,
    };
  };
  const numbers = Array.from({ length: REVISION_LIMIT + 2 }, (_, at) => at + 1);
  const changed = forgetting(founded, ...numbers.map(define));
  const known = revisionsOf(changed, 'web');
  expect(known.map(({ revision }) => revision)).toEqual(
    numbers.slice(1).map((number) => number + 1),
  );
  expect(known[0]?.definition.preferred).toEqual(['n2']);
  const deleted = forgetting(changed, { kind: 'delete-group', group: 'web', by });
  expect(revisionsOf(deleted, 'web')).toEqual(known.slice(-1));
  expect(forgetting(deleted, define(0)).restorable).toEqual([]);
});

test('a member says how its last reboot ended', () => {
  const step = (
    step: 'queued' | 'draining' | 'done' | 'failed' | 'cancelled',
    bootId = 'a',
  ): Command => {
    return { kind: 'reboot', node: 'n1', step, bootId, detail: 'words' };
  };
  const draining = forgetting(founded, step('queued'), step('draining'));
  const endAfter = (command: Command) =>
    forgetting(draining, command).members['n1']?.lastReboot?.end;
  expect(endAfter(step('done', 'b'))).toBe('done');
  expect(endAfter(step('failed'))).toBe('failed');
  expect(endAfter(step('cancelled'))).toBe('cancelled');
});

const RESUMED = {
  kind: 'resumed',
  group: 'web',
  epoch: 1,
  node: 'n1',
  unservedMs: 120,
  lastedMs: 100,
  isPlanned: false,
} as const;

test('the oldest interruptions of an epoch share a line that spans them all', () => {
  let state = { ...serving, level: OUTAGE_LEVEL };
  for (let second = 1; second <= INTERRUPTION_LIMIT + 2; second++)
    state = applyEntry(state, 99 + second, { command: RESUMED, atMs: 1_000 * second }).state;
  const lines = state.history.slice(serving.history.length);
  expect(lines).toHaveLength(INTERRUPTION_LIMIT);
  expect(lines.slice(0, 2)).toMatchObject([
    { atMs: 3_000, unservedMs: 2_120, interruption: { lastedMs: 2_100, count: 3 } },
    { atMs: 4_000, unservedMs: 120, interruption: { lastedMs: 100, count: 1 } },
  ]);
});

test.each<Command>([
  RESUMED,
  { kind: 'expired', group: 'web', expectedEpoch: 1, detail: '', unservedMs: null },
])('the date of an outage waits for feature level 3: $kind', (command) => {
  const { outcome } = applyEntry({ ...serving, level: OUTAGE_LEVEL - 1 }, 99, { command });
  expect(outcome).toMatchObject({ code: 'FEATURE_LEVEL_LOW' });
});
