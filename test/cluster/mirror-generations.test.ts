/** The rules of the log that came with `GENERATION_LEVEL`. `apply/mirrors.test.ts` has the older ones. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import { leastAgeOf } from '../../src/cluster/mirror.ts';
import { type Generation, whyRolledBack } from '../../src/cluster/mirror-generation.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { MIB } from '../../src/mirror/geometry.ts';
import {
  advance,
  alone,
  beginCopy,
  checkpoint,
  create,
  degraded,
  degradedV2,
  forget,
  generationOf,
  grow,
  join,
  paired,
  pairedV2,
  rejoinedV2,
  rollback,
  SHOP,
  SIZES,
  shopMirror,
  shopOn,
  synced,
  upgrade,
} from '../mirror/mirrored-cluster.ts';
import { applyAll, refusal } from './a-cluster.ts';

const mirrorAfter = (state: ClusterState, ...commands: readonly Command[]) =>
  shopMirror(applyAll(state, ...commands));
const joinWith = (generation: Generation | null, pairing = 2): Command => ({
  ...join('n2', pairing, 75),
  ...(generation && { generation }),
});

describe('below that level, the log refuses', () => {
  const defining = (parameters: object): Command => {
    const shop = shopOn(['n1', 'n2']);
    const resources = shop.resources.map((each) => ({
      ...each,
      parameters: { ...each.parameters, ...parameters },
    }));
    return {
      kind: 'define-group',
      definition: { ...shop, resources },
      expectedRevision: 1,
      inPlace: true,
      by: 'op',
    };
  };
  it.each<[string, Command]>([
    ['a new label', { ...create, version: 2 }],
    ['a generation', { ...synced('n1', 1, 6), generation: generationOf(1, 1) }],
    ['the interconnect of a pairing', { ...join('n2', 2, 5), over: 'red' }],
    ['mirror-copy', beginCopy(1)],
    ['mirror-grow', grow],
    ['a preferred interconnect', defining({ interconnect: 'red' })],
    ['before-copy', defining({ 'before-copy': ['/bin/true'] })],
  ])('%s', (_, command) => {
    expect(refusal(paired, command)).toBe('FEATURE_LEVEL_LOW');
  });
});

describe('mirror-join', () => {
  it.each([
    [generationOf(1, 4), 5],
    [generationOf(1, 5), 5],
    [generationOf(1, 3), null],
    [generationOf(0, 9), null],
    [generationOf(1, 9, 'other'), null],
    [null, null],
  ])('of a leg with %o leaves the mark %s, whatever its era', (generation, mark) => {
    expect(mirrorAfter(degradedV2, joinWith(generation)).mark).toBe(mark);
  });

  it('keeps the mark although the source has counted on alone', () => {
    expect(
      mirrorAfter(degradedV2, advance('n1', generationOf(1, 9)), joinWith(generationOf(1, 4))).mark,
    ).toBe(5);
  });

  it('trusts no mark that was set at feature level 2', () => {
    expect(mirrorAfter(degraded, upgrade, joinWith(null)).mark).toBeNull();
  });

  it('needs the generation of the last checkpoint', () => {
    const halfCopied = applyAll(rejoinedV2, beginCopy(2), {
      ...checkpoint(2, 7, 10),
      generation: generationOf(2, 6),
    });
    const marks = [5, 6].map(
      (count) => mirrorAfter(halfCopied, joinWith(generationOf(2, count), 3)).mark,
    );
    expect(marks).toEqual([null, 7]);
  });
});

describe('a takeover whose check a late mark has overtaken', () => {
  it.each([generationOf(1, 3), null])('is refused if the leg has %j', (generation) => {
    expect(refusal(pairedV2, { ...alone('n1', 1), generation })).toBe('MIRROR_CHANGED');
  });

  it.each([generationOf(1, 4), generationOf(1, 5)])('goes on if the leg has %j', (generation) => {
    const { legs } = mirrorAfter(pairedV2, { ...alone('n1', 1), generation });
    expect(legs['n2']?.state).toBe('stale');
  });
});

describe('a stale leg', () => {
  const stateAfter = (...commands: Command[]) =>
    mirrorAfter(rejoinedV2, ...commands).legs['n2']?.state;

  it('becomes incomplete only with mirror-copy', () => {
    expect([stateAfter(), stateAfter(beginCopy(2))]).toEqual(['stale', 'incomplete']);
  });

  it('is not harmed by a late mirror-copy', () => {
    expect(stateAfter(beginCopy(2), synced('n1', 2, 7), beginCopy(2))).toBe('current');
    expect(refusal(applyAll(rejoinedV2, forget('n1')), beginCopy(2))).toBe('MIRROR_CHANGED');
  });
});

describe('the generation', () => {
  it('never goes back for a late entry, and outlasts the mark', () => {
    const steps = [
      advance('n1', generationOf(1, 7)),
      advance('n1', generationOf(1, 6)),
      forget('n1'),
    ];
    expect(mirrorAfter(degradedV2, ...steps).generation).toEqual(generationOf(1, 7));
    const late = { ...synced('n1', 1, 4), generation: generationOf(1, 3) };
    expect(mirrorAfter(pairedV2, late)).toEqual(shopMirror(pairedV2));
  });

  it.each([
    ['while the other leg is current too', pairedV2, advance('n1', generationOf(1, 5))],
    ['from a stale leg', degradedV2, advance('n2', generationOf(1, 5))],
    ['from another lineage', degradedV2, advance('n1', generationOf(1, 5, 'other'))],
  ])('is not accepted for one leg %s', (_, state, command) => {
    expect(refusal(state, command)).toBe('MIRROR_CHANGED');
  });

  it('begins a new lineage with mirror-trust, after which the given-up leg never passes', () => {
    const trusted = applyAll(degradedV2, {
      kind: 'mirror-trust',
      ...SHOP,
      ...SIZES,
      version: 2,
      node: 'n2',
      legId: 'leg-n2',
      peerLegId: null,
      mayBeIncomplete: false,
      lineage: 'new',
      generation: generationOf(1, 2),
      by: 'op',
    });
    const found = [
      generationOf(1, 1),
      generationOf(1, 2),
      generationOf(1, 3, 'new'),
      generationOf(9, 99),
    ];
    const passing = (state: ClusterState) =>
      found.map(
        (generation) =>
          whyRolledBack({ generation, era: 75 }, leastAgeOf(shopMirror(state))) === null,
      );
    expect(passing(trusted)).toEqual([false, true, true, true]);
    expect(passing(applyAll(trusted, advance('n2', generationOf(1, 3, 'new'))))).toEqual([
      false,
      false,
      true,
      false,
    ]);
  });
});

describe('mirror-grow', () => {
  const growing = applyAll(pairedV2, grow);
  const takeover = { ...alone('n1', 1), growth: { legBytes: grow.legBytes, equalBytes: 32 * MIB } };

  it('takes effect at a takeover, and leaves only the new space to copy', () => {
    expect(shopMirror(growing).legBytes).toBe(SIZES.legBytes);
    const grown = mirrorAfter(growing, takeover, joinWith(generationOf(1, 4)));
    expect(grown).toMatchObject({
      legBytes: grow.legBytes,
      mark: 1,
      backlog: { fromBytes: 32 * MIB, since: null },
    });
    expect(grown).not.toHaveProperty('growsTo');
  });

  it('invents no mark', () => {
    expect(mirrorAfter(growing, forget('n1'), takeover)).toMatchObject({
      mark: null,
      backlog: null,
    });
  });

  it.each<[string, ClusterState, Command, string]>([
    ['a smaller size', pairedV2, { ...grow, legBytes: SIZES.legBytes }, 'MIRROR_CHANGED'],
    ['one current leg', degradedV2, grow, 'GROW_IMPOSSIBLE'],
    ['a mirror with the first label version', applyAll(paired, upgrade), grow, 'GROW_IMPOSSIBLE'],
    ['a takeover that comes twice', applyAll(growing, takeover), takeover, 'MIRROR_CHANGED'],
    [
      'a takeover after the other leg is stale',
      applyAll(growing, alone('n1', 1)),
      takeover,
      'MIRROR_CHANGED',
    ],
  ])('refuses %s', (_, state, command, code) => {
    expect(refusal(state, command)).toBe(code);
  });

  it('is withdrawn when a disk is replaced', () => {
    const replace = {
      kind: 'mirror-replace',
      ...SHOP,
      node: 'n2',
      legId: 'new',
      by: 'op',
    } as const;
    expect(mirrorAfter(growing, replace)).not.toHaveProperty('growsTo');
  });
});

describe('an old image that a node has found', () => {
  const legOfN2 = (...commands: readonly Command[]) =>
    mirrorAfter(pairedV2, ...commands).legs['n2'];

  it('stays on record, and ends the pairing and the mark', () => {
    expect(mirrorAfter(pairedV2, rollback('n2', 1))).toMatchObject({
      legs: { n2: { state: 'current', isRolledBack: true } },
      pairing: null,
      mark: null,
    });
  });

  it.each<[string, readonly Command[]]>([
    ['ends when the other leg goes on alone', [rollback('n2', 1), alone('n1', 1)]],
    ['is not recorded for a stale leg', [alone('n1', 1), rollback('n2', 1)]],
    ['is not recorded after a later pairing', [rollback('n2', 0)]],
    ['is not recorded after `mirror trust`', [rollback('n2', 1, 'earlier')]],
  ])('%s', (_, commands) => {
    expect(legOfN2(...commands)).not.toHaveProperty('isRolledBack');
  });

  it('needs the feature level', () => {
    expect(refusal(paired, rollback('n2', 1))).toBe('FEATURE_LEVEL_LOW');
  });
});
