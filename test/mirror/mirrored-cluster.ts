/**
 * A cluster whose group `shop` has a mirror on n1 and n2, and the commands about that mirror. It is at feature
 * level 2, unless a state is named `…V2` or has been `upgraded`.
 */
import type { Command } from '../../src/cluster/command.ts';
import type { GroupDefinition } from '../../src/cluster/definition.ts';
import { type MirrorState, mirrorOf } from '../../src/cluster/mirror.ts';
import type { Generation } from '../../src/cluster/mirror-generation.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { BASE_LEVEL, GENERATION_LEVEL } from '../../src/cluster/upgrade/levels.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import type { Epoch, NodeId } from '../../src/lib/ids.ts';
import { MIB } from '../../src/mirror/geometry.ts';
import { applyAll, assign, founded, group, resource } from '../cluster/a-cluster.ts';

type Of<Kind extends Command['kind']> = Extract<Command, { readonly kind: Kind }>;

export const SHOP = { group: 'shop', resource: 'mirror' } as const;
export const SIZES = { id: 'mirror-1', legBytes: 35 * MIB, blockBytes: 512 } as const;

export function shopOn(nodes: readonly NodeId[], name = 'shop'): GroupDefinition {
  const legs = nodes.map((node) => `${node}=/dev/${node}-disk`);
  const mirror = { ...resource('mirror', 'mirror'), parameters: { legs } };
  return { group: name, resources: [mirror], preferred: [] };
}

/** Gives `shop` these legs, and keeps the mirror's record. */
export function withLegsOn(state: ClusterState, nodes: readonly NodeId[]): ClusterState {
  const shop = { ...group(state, 'shop'), definition: shopOn(nodes) };
  return { ...state, groups: { ...state.groups, shop } };
}

export const create: Of<'mirror-create'> = {
  kind: 'mirror-create',
  ...SHOP,
  ...SIZES,
  node: 'n1',
  legIds: { n1: 'leg-n1', n2: 'leg-n2' },
  by: 'op',
};

export function alone(node: NodeId, expectedEpoch: Epoch): Of<'mirror-alone'> {
  return { kind: 'mirror-alone', ...SHOP, node, expectedEpoch, forgetsMark: false, detail: 'why' };
}

export function join(node: NodeId, pairing: number, era: number | null): Of<'mirror-join'> {
  return { kind: 'mirror-join', ...SHOP, node, legId: `leg-${node}`, pairing, era };
}

export function checkpoint(
  pairing: number,
  mark: number,
  copiedMib: number,
): Of<'mirror-checkpoint'> {
  const copiedBytes = copiedMib * MIB;
  return { kind: 'mirror-checkpoint', ...SHOP, node: 'n1', pairing, mark, copiedBytes };
}

export function synced(node: NodeId, pairing: number, mark: number): Of<'mirror-synced'> {
  return { kind: 'mirror-synced', ...SHOP, node, pairing, mark };
}

export function forget(node: NodeId): Of<'mirror-forget'> {
  return { kind: 'mirror-forget', ...SHOP, node, detail: 'why' };
}

export const disarm: Command = { kind: 'disarm', forMs: 60_000, expiresAtMs: 60_000, by: 'op' };

export function shopMirror(state: ClusterState): MirrorState {
  return assertDefined(mirrorOf(state, SHOP), 'the mirror');
}

export const defined = applyAll(
  founded,
  { kind: 'set-level', level: BASE_LEVEL },
  { kind: 'define-group', definition: shopOn(['n1', 'n2']), expectedRevision: 0, by: 'op' },
);

/** Nobody owns the group. The leg of n1 is current, and that of n2 is incomplete. */
export const created = applyAll(defined, create);

/** n1 owns the group in epoch 1. Both legs are current through pairing 1, and the mark is 5. */
export const paired = applyAll(
  created,
  assign('shop', 0, 'n1'),
  join('n2', 1, null),
  synced('n1', 1, 5),
);

/** n1 has gone on alone, so the leg of n2 is stale. */
export const degraded = applyAll(paired, alone('n1', 1));

/** n2 has joined again, in pairing 2. */
export const rejoined = applyAll(degraded, join('n2', 2, 5));

export const upgrade: Command = { kind: 'set-level', level: GENERATION_LEVEL };

export function generationOf(
  pairing: number,
  count: number,
  lineage: string = SIZES.id,
): Generation {
  return { lineage, pairing, count };
}

export function beginCopy(pairing: number): Of<'mirror-copy'> {
  return { kind: 'mirror-copy', ...SHOP, node: 'n1', pairing };
}

export function advance(node: NodeId, generation: Generation): Of<'mirror-generation'> {
  return { kind: 'mirror-generation', ...SHOP, node, generation };
}

export function rollback(node: NodeId, pairings: number, lineage: string = SIZES.id): Command {
  return { kind: 'mirror-forget', ...SHOP, node, detail: 'old', rollback: { lineage, pairings } };
}

export const grow: Of<'mirror-grow'> = {
  kind: 'mirror-grow',
  ...SHOP,
  id: SIZES.id,
  legBytes: 67 * MIB,
  by: 'op',
};

export const createdV2 = applyAll(defined, upgrade, { ...create, version: 2 });

/** Like `paired`. Both legs have the generation 1.4. */
export const pairedV2 = applyAll(createdV2, assign('shop', 0, 'n1'), join('n2', 1, null), {
  ...synced('n1', 1, 5),
  generation: generationOf(1, 4),
});

export const degradedV2 = applyAll(pairedV2, alone('n1', 1));

/** n2 has joined again, and its leg is still stale. */
export const rejoinedV2 = applyAll(degradedV2, {
  ...join('n2', 2, 5),
  generation: generationOf(1, 4),
});
