/** What the log refuses about volumes, and what a recovery does to them. The exploration covers the generations. */
import { expect, it } from 'vitest';
import { decodeState, encodeState } from '../../../src/cluster/codec.ts';
import type { Command, MemberReport } from '../../../src/cluster/command.ts';
import type { VolumeDefinition } from '../../../src/cluster/definition.ts';
import { restoredState } from '../../../src/cluster/restored.ts';
import { aVolume, usingVolume } from '../../volume/a-volume.ts';
import { applyAll, assign, founded, member, refusal } from '../a-cluster.ts';

const volume = 'shared';
const by = 'test';
const { evidence } = assign('db', 0, 'n1');
const define = (expectedRevision: number, change: Partial<VolumeDefinition> = {}): Command => ({
  kind: 'define-volume',
  definition: aVolume({ interconnect: 'net-a', ...change }),
  expectedRevision,
  by,
});
const defineGroup = (group: string, on = volume): Command => ({
  kind: 'define-group',
  definition: { group, preferred: [], resources: [usingVolume(on)] },
  expectedRevision: 0,
  by,
});
const join = (node: string, expectedGeneration: number): Command => ({
  kind: 'begin-generation',
  volume,
  expectedGeneration,
  change: 'join',
  node,
  evidence,
  timings: [],
});
const memberReport = (report: MemberReport): Command => ({
  kind: 'member-report',
  volume,
  epoch: 1,
  report,
});

/** n1 has mounted the volume, and owns `db` on it. */
const mounted = applyAll(
  founded,
  define(0),
  defineGroup('db'),
  { kind: 'offer-mount', volume, revision: 1, node: 'n1', incarnation: 1, code: null, detail: '' },
  join('n1', 0),
  memberReport({ kind: 'stopped', generation: 1 }),
  memberReport({ kind: 'fenced', generation: 1, timings: [] }),
  { kind: 'start-generation', volume, expectedGeneration: 1 },
  memberReport({ kind: 'recovered', generation: 1, timings: [] }),
  assign('db', 0, 'n1'),
);

it.each<readonly [string, Command, string]>([
  ['a volume with the name of a group', define(0, { volume: 'web' }), 'INVALID_DEFINITION'],
  ['a group with the name of a volume', defineGroup(volume), 'INVALID_DEFINITION'],
  ['a group on an unknown volume', defineGroup('other', 'none'), 'INVALID_DEFINITION'],
  ['a new interconnect under a mount', define(1, { interconnect: 'net-b' }), 'VOLUME_IN_USE'],
  ['the deletion of a volume in use', { kind: 'delete-volume', volume, by }, 'VOLUME_IN_USE'],
  [
    'an unmount under a group',
    { kind: 'order-unmount', volume, expectedGeneration: 1, node: 'n1' },
    'VOLUME_IN_USE',
  ],
  ['a join without an offer', join('n2', 1), 'NODE_NOT_ELIGIBLE'],
  ['a plan for an earlier generation', join('n2', 0), 'STALE_EPOCH'],
  [
    'the end of a lease as a proof',
    { kind: 'expired', group: 'db', expectedEpoch: 2, detail: '' },
    'VOLUME_NOT_FENCED',
  ],
])('the log refuses %s', (_, command, code) => {
  expect(refusal(mounted, command)).toBe(code);
});

it.each([
  ['a recovery', applyAll(mounted, { kind: 'recover', survivors: ['n1'], epochJump: 100, by })],
  ['a restore', restoredState(mounted, { founder: member(2), epochJump: 100, by }).state],
])('after %s every member counts as dead and unfenced', (_, state) => {
  expect(state.volumes?.[volume]).toMatchObject({
    phase: 'unmounted',
    members: [],
    gone: [{ node: 'n1', isDead: true, isFenced: false }],
  });
  expect(decodeState(encodeState(state))).toEqual({ ok: true, value: state });
});
