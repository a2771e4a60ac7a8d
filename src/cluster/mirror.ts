/**
 * What the log knows about a mirror: which of its two legs have all acknowledged writes. Only such a *current* leg may
 * serve. The rules are in `apply/mirrors.ts`. Reference: src/mirror/README.md.
 */
import { z } from 'zod';
import type { GroupId, NodeId } from '../lib/ids.ts';
import type { ProblemCode } from '../lib/problems.ts';
import { counter, fields, name, table } from '../lib/schema.ts';
import type { GroupDefinition, ResourceDefinition } from './definition.ts';
import { generationSchema, type LeastAge } from './mirror-generation.ts';

export const mirrorFields = {
  /** Random. The labels of both legs have it. */
  id: name,
  /** Of the label, and so of the geometry. Missing: version 1, which a mirror gets below `GENERATION_LEVEL`. */
  version: z.literal(2).optional(),
  /** The legs are the data directories of a database (src/replica/README.md). Both sizes are 0 then. */
  isReplicated: z.literal(true).optional(),
  /** How much of each disk the mirror uses. */
  legBytes: counter,
  /** The logical block size of both disks. */
  blockBytes: counter,
};

/** The id of a leg for which no disk has a label yet. */
export const NO_DISK = '';

const legSchema = fields({
  /** Random, and new for each disk that gets a label. So a replaced disk cannot come back. May be `NO_DISK`. */
  id: name,
  /**
   * - `current`: it has every acknowledged write.
   * - `stale`: it has the data of an earlier moment.
   * - `incomplete`: it is new, or a copy to it has begun. It holds no usable file system.
   */
  state: z.enum(['current', 'stale', 'incomplete']),
  /**
   * Only on a current leg: its node has found an old image there, so it must not serve. A later check cannot undo this,
   * because a disk that is being written back shows its new generation long before it has its new data.
   */
  isRolledBack: z.literal(true).optional(),
});
export type Leg = z.infer<typeof legSchema>;

export const mirrorStateSchema = fields({
  ...mirrorFields,
  /** By node. There are two. */
  legs: table(legSchema),
  /** The node that writes to both legs, or is about to. Only this pairing can make the other leg current. */
  pairing: fields({
    id: counter,
    source: name,
    over: name.optional(),
    isEncrypted: z.literal(true).optional(),
  }).nullable(),
  /** The id of the newest pairing. */
  pairings: counter,
  /** The legs differ only in chunks that were written in this era or later. Null: they may differ anywhere. */
  mark: counter.nullable(),
  /**
   * The exception to a mark that was set during a copy: what that copy had not reached. From this offset in the data
   * on, the legs may differ in each chunk that was written in era `since` or later, or anywhere if that is null.
   */
  backlog: fields({ fromBytes: counter, since: counter.nullable() }).nullable(),
  /** The lineage of all new generations. Missing: `id`. */
  lineage: name.optional(),
  /** Each current leg has reached it. */
  generation: generationSchema.optional(),
  /** The mark and the backlog describe only a leg that has reached this generation. Ignored without a mark. */
  markGeneration: generationSchema.optional(),
  /** An operator has asked for this `legBytes`. It takes effect at a takeover that finds the legs equal. */
  growsTo: counter.optional(),
});
export type MirrorState = z.infer<typeof mirrorStateSchema>;
/** Where the legs may differ. */
export type Differences = Pick<MirrorState, 'mark' | 'backlog'>;

export type HasMirrors = { readonly mirrors?: Readonly<Record<string, MirrorState>> | undefined };
export type MirrorName = { readonly group: GroupId; readonly resource: string };

/** No name of a group or resource contains a slash. */
export function mirrorKey({ group, resource }: MirrorName): string {
  return `${group}/${resource}`;
}

export function mirrorNameOf(key: string): MirrorName {
  const [group = '', resource = ''] = key.split('/');
  return { group, resource };
}

/** Null: no operator has created it. */
export function mirrorOf({ mirrors }: HasMirrors, mirror: MirrorName): MirrorState | null {
  return mirrors?.[mirrorKey(mirror)] ?? null;
}

/** The record of the mirror that a label names. It keeps its key when the group or the resource gets another name. */
export function mirrorWithId(
  { mirrors = {} }: HasMirrors,
  id: string,
): { readonly key: string; readonly mirror: MirrorState } | null {
  const [found] = Object.entries(mirrors).filter(([, mirror]) => mirror.id === id);
  return found === undefined ? null : { key: found[0], mirror: found[1] };
}

export function isMirror({ type }: Pick<ResourceDefinition, 'type'>): boolean {
  return type === 'mirror';
}

export function isReplicated({ type }: Pick<ResourceDefinition, 'type'>): boolean {
  return type === 'replicated';
}

/** Whether the log keeps a mirror's record of it. Ask `isMirror` only for what needs a block device. */
export function hasLegs(resource: Pick<ResourceDefinition, 'type'>): boolean {
  return isMirror(resource) || isReplicated(resource);
}

/** The `replicated` resource whose directory holds the data of this service. */
export function replicatedBelow(
  { parameters }: { readonly parameters: Readonly<Record<string, unknown>> },
  resources: readonly ResourceDefinition[],
): ResourceDefinition | undefined {
  const holds = (resource: ResourceDefinition) =>
    String(parameters['directory']).startsWith(`${resource.parameters['directory']}/`);
  return resources.find((resource) => isReplicated(resource) && holds(resource));
}

/** The database that a `replicated` resource copies. */
export function databaseOn(
  storage: ResourceDefinition,
  resources: readonly ResourceDefinition[],
): ResourceDefinition | undefined {
  return resources.find(
    (resource) => resource.type === 'postgresql' && replicatedBelow(resource, [storage]),
  );
}

/** The names of the group's mirrors that no operator has created. */
export function uncreatedMirrors(state: HasMirrors, { group, resources }: GroupDefinition) {
  const names = resources.filter(hasLegs).map(({ name }) => name);
  return names.filter((resource) => mirrorOf(state, { group, resource }) === null);
}

/** The device or the directory of each leg, by node. A mirror's definition has them as a list of `NODE=DEVICE`. */
export function legDevices({ type, parameters }: ResourceDefinition): ReadonlyMap<NodeId, string> {
  if (isReplicated({ type })) {
    const nodes = [parameters['nodes'] ?? []].flat().map(String);
    return new Map(nodes.map((node) => [node, String(parameters['directory'])]));
  }
  const legs = [parameters['legs'] ?? []].flat().map(String);
  return new Map(
    legs.map((leg) => [leg.slice(0, leg.indexOf('=')), leg.slice(leg.indexOf('=') + 1)]),
  );
}

/** The parameter that names the two nodes. */
export function placesKey(resource: ResourceDefinition): 'nodes' | 'legs' {
  return isReplicated(resource) ? 'nodes' : 'legs';
}

/** The optional parameters of a mirror. Null: the definition leaves it out. */
export function mirrorSettings({ parameters }: ResourceDefinition) {
  const { interconnect, 'before-copy': beforeCopy, encrypt } = parameters;
  return {
    encrypt: encrypt !== false,
    interconnect: interconnect === undefined ? null : String(interconnect),
    beforeCopy: beforeCopy === undefined ? null : [beforeCopy].flat().map(String),
  };
}

export function lineageOf({ lineage, id }: MirrorState): string {
  return lineage ?? id;
}

export function leastAgeOf(mirror: MirrorState): LeastAge {
  return { lineage: lineageOf(mirror), generation: mirror.generation ?? null, mark: mirror.mark };
}

/** Whether a disk of this node has got a label of the mirror. */
export function hasDisk(mirror: MirrorState, node: NodeId): boolean {
  return (legOf(mirror, node)?.id ?? NO_DISK) !== NO_DISK;
}

export function legOf({ legs }: MirrorState, node: NodeId): Leg | null {
  return Object.hasOwn(legs, node) ? (legs[node] ?? null) : null;
}

/** The node of the other leg. */
export function peerOf({ legs }: MirrorState, node: NodeId): NodeId {
  return Object.keys(legs).find((other) => other !== node) ?? node;
}

export function currentLegs({ legs }: MirrorState): readonly NodeId[] {
  return Object.keys(legs).filter((node) => legs[node]?.state === 'current');
}

/** The records of the group's mirrors, by `mirrorKey`. */
function mirrorsIn(state: HasMirrors, { group, resources }: GroupDefinition) {
  return resources.filter(hasLegs).flatMap(({ name: resource }) => {
    const mirror = mirrorOf(state, { group, resource });
    return mirror === null ? [] : { key: mirrorKey({ group, resource }), mirror };
  });
}

export function hasRedundantMirror(state: HasMirrors, definition: GroupDefinition): boolean {
  return mirrorsIn(state, definition).some(({ mirror }) => currentLegs(mirror).length === 2);
}

/** Why the cluster would lose data with this node. Null: it would not. The mirror of a deleted group does not count. */
export function whyLegIsNeeded(
  state: HasMirrors & {
    readonly groups: Readonly<Record<GroupId, { readonly definition: GroupDefinition }>>;
  },
  node: NodeId,
): string | null {
  if (state.mirrors === undefined) return null;
  const needed = Object.values(state.groups)
    .flatMap(({ definition }) => mirrorsIn(state, definition))
    .find(({ mirror }) => currentLegs(mirror).length === 1 && currentLegs(mirror)[0] === node);
  return needed === undefined ? null : `${node} has the only current leg of ${needed.key}`;
}

/** Why the mirrors of this group cannot serve on that node. Null: they can, or the group has none. */
export function mirrorObjection(
  state: HasMirrors,
  { group, resources }: GroupDefinition,
  node: NodeId,
): { readonly code: ProblemCode; readonly why: string } | null {
  for (const resource of resources.filter(hasLegs)) {
    const { name } = resource;
    if (!legDevices(resource).has(node))
      return { code: 'MIRROR_NO_LEG', why: `has no leg of ${name}` };
    const mirror = mirrorOf(state, { group, resource: name });
    if (mirror === null) return { code: 'MIRROR_NOT_CREATED', why: `${name} is not created yet` };
    if (isReplicated(resource) !== (mirror.isReplicated === true))
      return { code: 'MIRROR_EXISTS', why: `${name} was created as another type` };
    const leg = legOf(mirror, node)?.state ?? 'without a label';
    if (leg !== 'current') return { code: 'MIRROR_LEG_STALE', why: `its leg of ${name} is ${leg}` };
  }
  return null;
}
