/** A new cluster has an identity, and an older one knows which keys it has issued for each disk. */
import { describe, expect, it } from 'vitest';
import { decodeState, encodeState } from '../../src/cluster/codec.ts';
import type { Command } from '../../src/cluster/command.ts';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import { uniqueNameOf } from '../../src/cluster/identity.ts';
import { keysIssuedFor, recordAbout } from '../../src/cluster/issued-keys.ts';
import { IDENTITY_LEVEL } from '../../src/cluster/level.ts';
import { restoredState } from '../../src/cluster/restored.ts';
import { type ClusterState, KEY_RANGE_LIMIT, WRITER_LIMIT } from '../../src/cluster/state.ts';
import { packKey, unissuedAmong } from '../../src/fencing/protocol/key.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { applyAll, assign, founded, group, member, resource, serving } from './a-cluster.ts';

const RAISE = { kind: 'set-level', level: IDENTITY_LEVEL } as const;
const older = applyAll(founded, { kind: 'set-level', level: IDENTITY_LEVEL - 1 });
const upgraded = applyAll(older, RAISE);

const disk = (parameters: string | ResourceDefinition['parameters']): ResourceDefinition => ({
  ...resource('lun', 'disk'),
  parameters: typeof parameters === 'string' ? { identity: parameters } : parameters,
});

function withDisk(state: ClusterState, name: string, lun: Parameters<typeof disk>[0]) {
  const definition = { group: name, preferred: [], resources: [disk(lun)] };
  const expectedRevision = state.groups[name]?.revision ?? 0;
  return applyAll(state, { kind: 'define-group', definition, expectedRevision, by: 'op' });
}

/** These nodes own the group in turn, and each stops cleanly. */
function ownedBy(state: ClusterState, name: string, ...nodes: readonly string[]): ClusterState {
  return nodes.reduce((before, node) => {
    const ended = { group: name, expectedEpoch: before.lastEpoch + 1, node };
    const stopped: Command = {
      kind: 'stopped',
      ...ended,
      clean: true,
      proof: 'owner',
      secret: null,
    };
    return applyAll(before, assign(name, group(before, name).epoch, node), stopped);
  }, state);
}

/** Whether the cluster would take the disk from these keys, each given as member number and epoch. */
function takes(state: ClusterState, lun: Parameters<typeof disk>[0], ...keys: [number, number][]) {
  const definition = { group: 'any', preferred: [], resources: [disk(lun)] };
  const record = recordAbout(assertDefined(state.issuedKeys, 'a record'), definition);
  const packed = keys.map(([node, epoch]) => packKey({ tag: 1, node, epoch }));
  return unissuedAmong(packed, keysIssuedFor(record, disk(lun))) === undefined;
}

const restored = (state: ClusterState) =>
  restoredState(state, { founder: member(1), epochJump: 1_000, by: 'op' }).state;

describe('the identity', () => {
  const named = applyAll(founded, { ...RAISE, identity: 'x' });

  it('comes with the first level of a new cluster, and outlives a snapshot and a restore', () => {
    expect([uniqueNameOf(named), named.issuedKeys]).toEqual(['lab#x', undefined]);
    expect(decodeState(encodeState(named))).toEqual({ ok: true, value: named });
    expect(uniqueNameOf(restored(named))).toBe('lab#x');
  });

  it.each([
    ['has had an epoch', serving, 'lab'],
    ['an older release has founded', older, 'lab'],
    ['has one', named, 'lab#x'],
  ])('is not given to a cluster that %s', (_, state, uniqueName) => {
    expect(uniqueNameOf(applyAll(state, { ...RAISE, identity: 'y' }))).toBe(uniqueName);
  });

  it('adds nothing to a state that the older release reads', () => {
    const state = restored(ownedBy(withDisk(older, 'db', 'naa.1'), 'db', 'n1'));
    expect(Object.keys(state).filter((key) => /identity|issued/.test(key))).toEqual([]);
  });
});

describe.each([
  ['before the upgrade', older],
  ['after the upgrade', upgraded],
])('the keys that were issued %s', (_, start) => {
  const used = ownedBy(withDisk(start, 'db', 'naa.1'), 'db', 'n1', 'n2');
  const now = (state: ClusterState) => applyAll(state, RAISE);

  it('count for their own disk alone, also in the same group', () => {
    const state = now(withDisk(used, 'db', 'naa.2'));
    expect(takes(state, 'naa.1', [2, 2])).toBe(true);
    expect(takes(state, 'naa.2', [2, 2])).toBe(false);
    expect(takes(state, 'naa.2')).toBe(true);
  });

  it('do not include the epochs of other disks, or future ones', () => {
    const state = now(ownedBy(withDisk(used, 'mail', 'naa.2'), 'mail', 'n1'));
    expect([3, 4].map((epoch) => takes(state, 'naa.1', [1, epoch]))).toEqual([false, false]);
  });

  it('excuse an older key beside them, but no newer one', () => {
    expect(takes(now(used), 'naa.1', [9, 1], [2, 2])).toBe(true);
    expect(takes(now(used), 'naa.1', [9, 3], [2, 2])).toBe(false);
  });

  it('outlive their group', () => {
    const deleted = now(applyAll(used, { kind: 'delete-group', group: 'db', by: 'op' }));
    expect(takes(withDisk(deleted, 'db', 'naa.2'), 'naa.1', [2, 2])).toBe(true);
  });

  it('outlive any number of later owners', () => {
    const length = 3 * Math.max(KEY_RANGE_LIMIT, WRITER_LIMIT);
    const state = now(ownedBy(used, 'db', ...Array.from({ length }, () => 'n3')));
    expect([takes(state, 'naa.1', [1, 1]), takes(state, 'naa.1', [2, 2])]).toEqual([true, true]);
    expect(decodeState(encodeState(state)).ok).toBe(true);
  });

  it.each([
    ['restore', restored],
    [
      'recover',
      (state: ClusterState) =>
        applyAll(state, { kind: 'recover', survivors: ['n1'], epochJump: 1_000, by: 'op' }),
    ],
  ])('include the lost epochs after %s, on the disks that the cluster has had', (_, lose) => {
    const state = now(lose(used));
    expect([takes(state, 'naa.1', [2, 2]), takes(state, 'naa.1', [7, 500])]).toEqual([true, true]);
    expect(takes(state, 'naa.2', [7, 500])).toBe(false);
  });

  it('are found for an emulated disk without an identity, at any address', () => {
    const state = now(ownedBy(withDisk(start, 'db', { device: 'emulated:/a#0' }), 'db', 'n1'));
    expect(takes(state, { device: ['emulated:host:1#0'] }, [1, 1])).toBe(true);
    expect(takes(state, { device: 'emulated:/a#1' }, [1, 1])).toBe(false);
  });
});

it('an epoch that was issued to another member does not count', () => {
  const state = ownedBy(withDisk(upgraded, 'db', 'naa.1'), 'db', 'n1');
  expect([takes(state, 'naa.1', [1, 1]), takes(state, 'naa.1', [2, 1])]).toEqual([true, false]);
});
