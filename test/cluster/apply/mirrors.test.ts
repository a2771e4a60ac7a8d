import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { currentLegs, mirrorKey, mirrorNameOf } from '../../../src/cluster/mirror.ts';
import { restoredState } from '../../../src/cluster/restored.ts';
import { type ClusterState, stateSchema } from '../../../src/cluster/state.ts';
import { mapValues } from '../../../src/lib/map.ts';
import { MIB } from '../../../src/mirror/geometry.ts';
import {
  alone,
  checkpoint,
  create,
  created,
  defined,
  degraded,
  disarm,
  forget,
  join,
  paired,
  rejoined,
  SHOP,
  SIZES,
  shopMirror,
  shopOn,
  synced,
  withLegsOn,
} from '../../mirror/mirrored-cluster.ts';
import { applyAll, assign, founded, group, member, refusal } from '../a-cluster.ts';

const legs = (state: ClusterState) => mapValues(shopMirror(state).legs, (leg) => leg.state);
const newLines = (before: ClusterState, after: ClusterState) =>
  after.history.slice(before.history.length).map(({ event, detail }) => `${event}: ${detail}`);

const replace = (node: string) =>
  ({ kind: 'mirror-replace', ...SHOP, node, legId: 'new-leg', by: 'op' }) as const;

const trust = (node: string) =>
  ({
    kind: 'mirror-trust',
    ...SHOP,
    ...SIZES,
    node,
    legId: `leg-${node}`,
    peerLegId: null,
    mayBeIncomplete: false,
    by: 'op',
  }) as const;

const leave = (node: string): readonly Command[] => [
  { kind: 'set-role', node, role: 'leaving', by: 'op' },
  { kind: 'remove-member', node },
];

const recover: Command = { kind: 'recover', survivors: ['n1', 'n2'], epochJump: 100, by: 'op' };
const UNPAIRED = { pairing: null, mark: null, backlog: null };

describe('mirror-create', () => {
  it('makes only the leg of the source current', () => {
    expect(shopMirror(created)).toEqual({
      ...SIZES,
      legs: { n1: { id: 'leg-n1', state: 'current' }, n2: { id: 'leg-n2', state: 'incomplete' } },
      ...UNPAIRED,
      pairings: 0,
    });
    expect(newLines(defined, created)).toEqual(['mirror-created: mirror, by op']);
  });

  it('is refused a second time', () => {
    expect(refusal(created, create)).toBe('MIRROR_EXISTS');
  });

  it.each([
    ['a source without a leg', { node: 'n3' }],
    ['a leg without a label', { legIds: { n1: 'leg-n1', n3: 'leg-n3' } }],
    ['an unknown resource', { resource: 'other' }],
    ['a resource of another type', { group: 'web', resource: 'disk' }],
  ])('is refused for %s', (_, change) => {
    expect(refusal(defined, { ...create, ...change })).toBe('MIRROR_NO_LEG');
  });

  it('needs feature level 2, and so does the definition', () => {
    const definition = shopOn(['n1', 'n2']);
    const define: Command = { kind: 'define-group', definition, expectedRevision: 0, by: 'op' };
    expect(refusal({ ...founded, level: 1 }, define)).toBe('FEATURE_LEVEL_LOW');
    expect(refusal({ ...defined, level: 1 }, create)).toBe('FEATURE_LEVEL_LOW');
  });
});

describe('mirror-alone', () => {
  it('makes the other leg stale, ends the pairing and keeps the mark', () => {
    expect(legs(degraded)).toEqual({ n1: 'current', n2: 'stale' });
    expect(shopMirror(degraded)).toMatchObject({ pairing: null, mark: 5 });
    expect(newLines(paired, degraded)).toEqual(['mirror-alone: mirror, without n2: why']);
  });

  it('forgets the mark if the metadata are damaged', () => {
    const after = applyAll(paired, { ...alone('n1', 1), forgetsMark: true });
    expect(shopMirror(after)).toMatchObject(UNPAIRED);
  });

  it('ends a copy without a line in the history, and the other leg stays incomplete', () => {
    const after = applyAll(rejoined, alone('n1', 1));
    expect(legs(after)).toEqual({ n1: 'current', n2: 'incomplete' });
    expect(shopMirror(after).pairing).toBeNull();
    expect(newLines(rejoined, after)).toEqual([]);
  });

  it('is accepted from the only current leg while nobody owns the group', () => {
    expect(legs(applyAll(created, alone('n1', 0)))).toEqual(legs(created));
  });

  it('is refused to the old owner as soon as the group has a new one', () => {
    const moved = applyAll(paired, assign('shop', 1, 'n2'));
    expect(refusal(moved, alone('n1', 1))).toBe('STALE_EPOCH');
    expect(refusal(moved, alone('n1', 2))).toBe('NOT_OWNER');
    expect(legs(applyAll(moved, alone('n2', 2)))).toEqual({ n1: 'stale', n2: 'current' });
  });

  it('is refused to a leg that is not current', () => {
    expect(refusal(degraded, alone('n2', 1))).toBe('MIRROR_LEG_STALE');
    expect(refusal(degraded, alone('n3', 1))).toBe('MIRROR_LEG_STALE');
    expect(refusal(defined, alone('n1', 0))).toBe('MIRROR_LEG_STALE');
  });
});

describe('mirror-join', () => {
  it('makes the leg incomplete, and begins the next pairing', () => {
    expect(legs(rejoined)).toEqual({ n1: 'current', n2: 'incomplete' });
    expect(shopMirror(rejoined)).toMatchObject({ pairing: { id: 2, source: 'n1' }, pairings: 2 });
  });

  it.each([
    [6, 5],
    [5, 5],
    [4, null],
    [null, null],
  ])('of a leg in era %s leaves the mark %s', (era, mark) => {
    expect(shopMirror(applyAll(degraded, join('n2', 2, era))).mark).toBe(mark);
  });

  it('is refused to a current leg', () => {
    expect(refusal(paired, join('n2', 2, 5))).toBe('MIRROR_CHANGED');
  });

  it('is refused unless it names the next pairing', () => {
    expect(refusal(rejoined, join('n2', 2, 5))).toBe('MIRROR_CHANGED');
    expect(refusal(rejoined, join('n2', 4, 5))).toBe('MIRROR_CHANGED');
  });

  it('is refused to a disk that was replaced, and to a node without a leg', () => {
    expect(refusal(applyAll(degraded, replace('n2')), join('n2', 2, 5))).toBe('MIRROR_NO_LEG');
    expect(refusal(degraded, join('n3', 2, 5))).toBe('MIRROR_NO_LEG');
    expect(refusal(defined, join('n2', 1, null))).toBe('MIRROR_NO_LEG');
  });

  it('is refused while no leg is current, so that an operator can still trust either', () => {
    expect(refusal(applyAll(paired, recover), join('n2', 2, 5))).toBe('MIRROR_LEG_STALE');
  });

  it('is refused to a node that has left the cluster', () => {
    expect(refusal(applyAll(paired, ...leave('n2')), join('n2', 2, 5))).toBe('UNKNOWN_NODE');
  });

  it('is refused while the cluster is disarmed', () => {
    expect(refusal(applyAll(degraded, disarm), join('n2', 2, 5))).toBe('LEASE_EXTENDED');
  });
});

describe('mirror-checkpoint', () => {
  const halfCopied = applyAll(rejoined, checkpoint(2, 7, 10));
  const differences = (state: ClusterState, ...commands: readonly Command[]) => {
    const { mark, backlog } = shopMirror(applyAll(state, ...commands));
    return [mark, backlog && backlog.fromBytes / MIB, backlog?.since];
  };

  it('sets the mark, keeps the old one for the rest, and makes no leg current', () => {
    expect(differences(halfCopied)).toEqual([7, 10, 5]);
    expect(differences(halfCopied, checkpoint(2, 8, 20))).toEqual([8, 20, 5]);
    expect(currentLegs(shopMirror(halfCopied))).toEqual(['n1']);
    expect(newLines(rejoined, halfCopied)).toEqual([]);
  });

  it('of a full copy leaves all of the rest to copy', () => {
    const steps = [
      join('n2', 1, null),
      checkpoint(1, 2, 10),
      join('n2', 2, 2),
      checkpoint(2, 4, 20),
    ];
    expect(differences(created, ...steps)).toEqual([4, 20, null]);
  });

  it('changes nothing unless it has come further, or after the copy has ended', () => {
    expect(differences(halfCopied, join('n2', 3, 7), checkpoint(3, 9, 4))).toEqual([7, 10, 5]);
    expect(differences(halfCopied, synced('n1', 2, 9), checkpoint(2, 8, 20))).toEqual([
      9,
      null,
      undefined,
    ]);
  });

  it('is refused after its pairing', () => {
    expect(refusal(applyAll(halfCopied, join('n2', 3, 7)), checkpoint(2, 8, 20))).toBe(
      'MIRROR_CHANGED',
    );
  });

  it.each<[string, readonly Command[]]>([
    ['a join of a leg that is older than it', [join('n2', 3, 6)]],
    ['a takeover with damaged metadata', [{ ...alone('n1', 1), forgetsMark: true }]],
    ['mirror-forget', [forget('n1')]],
    ['mirror-replace', [replace('n2')]],
    ['mirror-trust', [trust('n1')]],
    ['recover', [recover]],
  ])('is forgotten after %s', (_, commands) => {
    expect(differences(halfCopied, ...commands)).toEqual([null, null, undefined]);
  });
});

describe('mirror-synced', () => {
  it('makes both legs current, and only the first one of a pairing gets a line', () => {
    const after = applyAll(rejoined, synced('n1', 2, 7), synced('n1', 2, 8));
    expect(currentLegs(shopMirror(after))).toEqual(['n1', 'n2']);
    expect(shopMirror(after).mark).toBe(8);
    expect(newLines(rejoined, after)).toEqual(['mirror-synced: mirror, with n2']);
  });

  it('that comes late does not lower the mark', () => {
    expect(shopMirror(applyAll(paired, synced('n1', 1, 4))).mark).toBe(5);
  });

  it('is accepted only from the source', () => {
    expect(refusal(rejoined, synced('n2', 2, 7))).toBe('MIRROR_CHANGED');
    expect(refusal(defined, synced('n1', 1, 7))).toBe('MIRROR_CHANGED');
  });

  it.each<[string, readonly Command[]]>([
    ['mirror-alone', [alone('n1', 1)]],
    ['another mirror-join', [join('n2', 3, 5)]],
    ['mirror-forget', [forget('n2')]],
    ['mirror-replace', [replace('n2')]],
    ['mirror-trust', [trust('n1')]],
    ['remove-member', leave('n2')],
    ['recover', [recover]],
  ])('is refused after %s', (_, commands) => {
    expect(refusal(applyAll(rejoined, ...commands), synced('n1', 2, 7))).toBe('MIRROR_CHANGED');
  });
});

describe('mirror-forget', () => {
  it('drops the mark and the pairing, leaves the legs current, and gets one line', () => {
    const after = applyAll(paired, forget('n1'), forget('n1'));
    expect(shopMirror(after)).toEqual({ ...shopMirror(paired), ...UNPAIRED });
    expect(newLines(paired, after)).toEqual(['mirror-forgot: mirror, why']);
  });

  it('is refused without a mirror', () => {
    expect(refusal(defined, forget('n1'))).toBe('MIRROR_NOT_CREATED');
  });
});

describe('mirror-replace', () => {
  it('gives the node a new, incomplete leg that needs a full copy', () => {
    expect(shopMirror(applyAll(paired, replace('n2')))).toMatchObject({
      legs: { n1: { id: 'leg-n1', state: 'current' }, n2: { id: 'new-leg', state: 'incomplete' } },
      ...UNPAIRED,
      pairings: 1,
    });
  });

  it('moves the leg to the node that the definition names', () => {
    const after = applyAll(withLegsOn(paired, ['n1', 'n3']), replace('n3'));
    expect(legs(after)).toEqual({ n1: 'current', n3: 'incomplete' });
  });

  it.each([
    ['the only current leg', degraded, 'n1', 'MIRROR_ONLY_LEG'],
    ['the leg of the owner', paired, 'n1', 'GROUP_OWNED'],
    ['a node that the definition does not name', paired, 'n3', 'MIRROR_NO_LEG'],
    ['a mirror that is not created', defined, 'n2', 'MIRROR_NOT_CREATED'],
  ])('is refused for %s', (_, state, node, code) => {
    expect(refusal(state, replace(node))).toBe(code);
  });
});

describe('mirror-delete', () => {
  const deletion = { kind: 'mirror-delete', ...SHOP, id: create.id, by: 'op' } as const;

  it('frees the name', () => {
    const after = applyAll(created, deletion);
    expect(newLines(created, after)).toEqual(['mirror-deleted: mirror, by op']);
    expect(shopMirror(applyAll(after, { ...create, id: 'mirror-2' })).id).toBe('mirror-2');
  });

  it.each([create, trust('n1')])('frees no id of a pairing for $kind', (anew) => {
    const after = applyAll(created, join('n2', 1, null), deletion, anew);
    expect(shopMirror(after).pairings).toBe(1);
  });

  it('is refused while the group has an owner, and for another mirror of that name', () => {
    expect(refusal(paired, deletion)).toBe('GROUP_OWNED');
    expect(refusal(created, { ...deletion, id: 'mirror-0' })).toBe('MIRROR_CHANGED');
  });
});

describe('mirror-trust', () => {
  it('makes a stale leg the only current one, and the next copy a full one', () => {
    const after = applyAll(degraded, trust('n2'));
    expect(shopMirror(after)).toMatchObject({
      legs: { n1: { id: 'leg-n1', state: 'stale' }, n2: { id: 'leg-n2', state: 'current' } },
      ...UNPAIRED,
      pairings: 1,
    });
    expect(newLines(degraded, after)).toEqual(['mirror-trusted: mirror, by op']);
  });

  it('takes an incomplete leg only if the operator insists', () => {
    expect(refusal(rejoined, trust('n2'))).toBe('MIRROR_LEG_INCOMPLETE');
    const after = applyAll(rejoined, { ...trust('n2'), mayBeIncomplete: true });
    expect(legs(after)).toEqual({ n1: 'stale', n2: 'current' });
  });

  it('remembers that the other leg is incomplete', () => {
    expect(legs(applyAll(rejoined, trust('n1')))).toEqual({ n1: 'current', n2: 'incomplete' });
  });

  it('builds the record from the labels if the log is older than the mirror', () => {
    const after = applyAll(defined, { ...trust('n2'), peerLegId: 'found' });
    expect(shopMirror(after).legs).toEqual({
      n1: { id: 'found', state: 'stale' },
      n2: { id: 'leg-n2', state: 'current' },
    });
    expect(stateSchema.safeParse(applyAll(defined, trust('n2'))).success).toBe(true);
  });

  it('drops the record that the same disks had under another name', () => {
    const renamed = { ...paired, mirrors: { 'old/mirror': shopMirror(paired) } };
    expect(Object.keys(applyAll(renamed, trust('n1')).mirrors ?? {})).toEqual(['shop/mirror']);
  });

  it('lets the group start again without backing off', () => {
    const failure = { group: 'shop', expectedEpoch: 1, node: 'n1', code: 'X', detail: '' };
    const failed = applyAll(degraded, { kind: 'takeover-failed', ...failure });
    expect(group(failed, 'shop').failures).toHaveLength(1);
    expect(group(applyAll(failed, trust('n2')), 'shop').failures).toEqual([]);
  });

  it('is refused for a node that the definition does not name', () => {
    expect(refusal(degraded, trust('n3'))).toBe('MIRROR_NO_LEG');
  });
});

describe('assign', () => {
  it.each([
    ['a stale leg', degraded, 'n2', 'MIRROR_LEG_STALE'],
    ['an incomplete leg', rejoined, 'n2', 'MIRROR_LEG_STALE'],
    ['a leg without a label', withLegsOn(paired, ['n1', 'n3']), 'n3', 'MIRROR_LEG_STALE'],
    ['no leg', paired, 'n3', 'MIRROR_NO_LEG'],
    [
      'a leg that the definition has dropped',
      withLegsOn(paired, ['n1', 'n3']),
      'n2',
      'MIRROR_NO_LEG',
    ],
    ['a mirror that is not created', defined, 'n1', 'MIRROR_NOT_CREATED'],
  ])('refuses a node with %s', (_, state, node, code) => {
    expect(refusal(state, assign('shop', group(state, 'shop').epoch, node))).toBe(code);
  });
});

describe('the other commands', () => {
  it('recover trusts no leg, because the log may be older than the disks', () => {
    const after = applyAll(paired, recover);
    expect(legs(after)).toEqual({ n1: 'stale', n2: 'stale' });
    expect(shopMirror(after)).toMatchObject(UNPAIRED);
    expect(legs(applyAll(rejoined, recover))).toEqual({ n1: 'stale', n2: 'incomplete' });
  });

  it('a restored backup trusts no leg', () => {
    const { state } = restoredState(paired, { founder: member(1), epochJump: 100, by: 'op' });
    expect(legs(state)).toEqual({ n1: 'stale', n2: 'stale' });
    expect(shopMirror(state)).toMatchObject(UNPAIRED);
  });

  it('remove-member makes the leg of that node stale', () => {
    const after = applyAll(paired, ...leave('n2'));
    expect(legs(after)).toEqual({ n1: 'current', n2: 'stale' });
    expect(shopMirror(after)).toMatchObject(UNPAIRED);
  });

  it('remove-member of a node without a leg leaves the mirror paired', () => {
    expect(shopMirror(applyAll(paired, ...leave('n3')))).toEqual(shopMirror(paired));
  });

  it('a cluster without mirrors gets no field for them', () => {
    expect(applyAll(founded, recover)).not.toHaveProperty('mirrors');
  });

  it('disarm leaves it to the owner to go on alone, because the owner may be dead', () => {
    const disarmed = applyAll(paired, disarm);
    expect(legs(disarmed)).toEqual({ n1: 'current', n2: 'current' });
    expect(legs(applyAll(disarmed, alone('n1', 1)))).toEqual({ n1: 'current', n2: 'stale' });
  });

  it('delete-group keeps the record, so a new definition cannot serve from the stale leg', () => {
    const after = applyAll(
      degraded,
      { kind: 'expired', group: 'shop', expectedEpoch: 1, detail: '' },
      { kind: 'delete-group', group: 'shop', by: 'op' },
      { kind: 'define-group', definition: shopOn(['n1', 'n2']), expectedRevision: 0, by: 'op' },
    );
    expect(legs(after)).toEqual({ n1: 'current', n2: 'stale' });
  });
});

it('the key of a mirror gives its name back', () => {
  expect(mirrorNameOf(mirrorKey(SHOP))).toEqual(SHOP);
});
