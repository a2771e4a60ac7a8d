/** The early entries and files that the recorded clusters lack. */
import { expect, it } from 'vitest';
import { emptyState } from '../../src/cluster/state.ts';
import { replayedAll } from '../../src/conversion/replay.ts';
import { timeoutsInFile } from '../../src/conversion/timeouts.ts';

const TIMES = { startTimeoutMs: 1, stopTimeoutMs: 1, monitorIntervalMs: 1, monitorTimeoutMs: 1 };
const resource = (name: string, type: string, parameters = {}, needs: string[] = []) => {
  return { name, type, needs, parameters, ...TIMES };
};
const define = (expectedRevision: number, preferred: string, more = {}) => {
  const definition = { group: 'web', resources: [], preferred: [preferred] };
  return { kind: 'define-group', definition, expectedRevision, by: 'operator', ...more };
};

function after(...commands: readonly object[]) {
  const all = [{ kind: 'create-cluster', clusterId: 'shop', firstEpoch: 1 }, ...commands];
  return replayedAll(
    emptyState,
    all.map((command) => ({ command })),
  );
}

const whenDown = { whenDown: true };

it.each([
  ['has lost a race', [define(1, 'b'), define(1, 'c')], 'b', 2],
  ['still waits for the stop', [define(1, 'b', whenDown)], 'b', 2],
  ['has waited for the stop', [define(1, 'b', whenDown), define(1, 'b')], 'b', 2],
  ['replaces one that waits', [define(1, 'b', whenDown), define(1, 'c', whenDown)], 'c', 2],
  ['follows one that did not wait', [define(1, 'b', whenDown), define(2, 'c')], 'c', 3],
])('a definition that %s', (_, commands, preferred, revision) => {
  expect(after(define(0, 'a'), ...commands).groups['web']).toMatchObject({
    definition: { preferred: [preferred] },
    revision,
    pending: null,
  });
});

const deletion = { kind: 'delete-group', group: 'web', by: 'operator' };
const serving = { kind: 'serving', group: 'web', expectedEpoch: 1, node: 'a' };

it.each([
  ['is the last word', [deletion], undefined],
  ['was refused, since the group serves', [deletion, serving], 'a'],
  ['was refused, since the group is edited', [deletion, define(1, 'b')], 'b'],
  ['was refused, and then repeated', [deletion, serving, deletion], undefined],
  ['makes way for a new group of that name', [deletion, define(0, 'c'), serving], 'c'],
  ['precedes the start of another group', [deletion, { ...serving, group: 'db' }], undefined],
])('a deletion that %s', (_, commands, preferred) => {
  expect(after(define(0, 'a'), ...commands).groups['web']?.definition.preferred[0]).toBe(preferred);
});

it("a definition gets today's parameters, and lists its resources in their order", () => {
  const resources = [
    resource('server', 'application', { command: ['serve'], overlap: true }, ['disk']),
    resource('disk', 'disk', { identity: 'naa.1', adapter: 'sg-persist' }),
    resource('lvm', 'volume-group', { name: 'vg0' }),
    resource('data', 'filesystem', { type: 'xfs' }),
  ];
  const definition = { group: 'web', resources, preferred: [] };
  expect(after(define(0, 'a', { definition })).groups['web']?.definition.resources).toEqual([
    resource('disk', 'disk', { identity: 'naa.1' }),
    resource('server', 'application', { command: ['serve'] }, ['disk']),
    resource('lvm', 'volume-group', { vgname: 'vg0' }),
    resource('data', 'filesystem', { fstype: 'xfs' }),
  ]);
});

it('a volume keeps its definition and its mode, and each of its joins counts as an epoch', () => {
  const definition = {
    volume: 'home',
    disk: resource('disk', 'disk', { identity: 'naa.2' }),
    filesystem: { type: 'gfs2', directory: '/home', options: [] },
    nodes: [],
    interconnect: 'a',
    onExpulsion: 'wait',
  };
  const state = after(
    { kind: 'define-volume', definition, expectedRevision: 0, by: 'operator' },
    { kind: 'begin-generation', volume: 'home', change: 'join' },
    { kind: 'begin-generation', volume: 'home', change: 'remove' },
    { kind: 'set-volume-mode', volume: 'home', mode: 'standby', by: 'operator' },
  );
  expect(state.lastEpoch).toBe(1);
  expect(state.volumes?.['home']).toMatchObject({ definition, mode: 'standby', members: [] });
});

it('the last change of the times counts', () => {
  const wanted = { times: { detectionMs: 400, leaseMs: 7_000, heartbeatMs: 50 }, measured: null };
  expect(after({ kind: 'set-times', wanted }).timing?.inForce).toEqual({
    detectionMs: 400,
    leaseMs: 7_000,
  });
});

it('a malformed entry is refused', () => {
  expect(() => after(define(0, 'a', { definition: {} }))).toThrow('CORRUPT_ENTRY');
  expect(() => replayedAll(emptyState, [undefined])).toThrow('CORRUPT_ENTRY');
});

it.each([
  [{}, null],
  [{ profile: 'fast' }, { detectionMs: 140, leaseMs: 6_000 }],
  [{ times: 'measured' }, { detectionMs: 1_000, leaseMs: 6_000 }],
  [{ times: { lease: '8s', heartbeat: '20ms' } }, { detectionMs: 140, leaseMs: 8_000 }],
  [
    { profile: 'safe', times: { detection: 2_500 } },
    { detectionMs: 2_500, leaseMs: 7_500 },
  ],
])('the file %j has the timeouts %j', (file, timeouts) => {
  expect(timeoutsInFile(file)).toEqual(timeouts);
});

it('a misspelt profile is refused, and does not become the default', () => {
  expect(() => timeoutsInFile({ profile: 'Safe' })).toThrow(/CONFIG_INVALID.*profile/);
});
