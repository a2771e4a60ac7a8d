/**
 * The commands about a mirror. They keep one rule: a leg is `current` only if it has every acknowledged write.
 *
 * A leg stops being current before a write is acknowledged without it (`mirror-alone`). It becomes current only through
 * the pairing that it has joined (`mirror-synced`), or on an operator's word (`mirror-trust`). Each command that could
 * make a running copy worthless ends the pairing, so a late `mirror-synced` is refused.
 *
 * Reference: src/mirror/README.md, "Why it is safe".
 */
import { isEqual } from '../../lib/equal.ts';
import type { NodeId } from '../../lib/ids.ts';
import { mapValues } from '../../lib/map.ts';
import type { CommandOf } from '../command.ts';
import {
  currentLegs,
  hasLegs,
  isReplicated,
  type Leg,
  leastAgeOf,
  legDevices,
  legOf,
  lineageOf,
  type MirrorName,
  type MirrorState,
  mirrorKey,
  mirrorOf,
  mirrorWithId,
  NO_DISK,
  peerOf,
} from '../mirror.ts';
import { type Generation, hasReached, lacksGeneration } from '../mirror-generation.ts';
import { memberOf } from '../queries.ts';
import type { ClusterState, GroupState, HistoryEntry } from '../state.ts';
import { GENERATION_LEVEL } from '../upgrade/levels.ts';
import { type ApplyResult, acceptGroup, type GroupRule, refuse, without } from './result.ts';

type Named = MirrorName & { readonly node: NodeId };
type Paired = Named & { readonly pairing: number };
type Line = { readonly event: HistoryEntry['event']; readonly detail: string };

/** The leg of `node` has its label, and is the source of the first copy. The other leg may have `NO_DISK`. */
export const createMirror: GroupRule<'mirror-create'> = (state, group, command) => {
  const { id, version, legBytes, blockBytes, legIds, node, by } = command;
  if (mirrorOf(state, command) !== null) return refuse('MIRROR_EXISTS', mirrorKey(command));
  const nodes = definedNodes(group, command);
  const hasBothLegs = nodes.length === 2 && nodes.every((each) => Object.hasOwn(legIds, each));
  if (!hasBothLegs || !nodes.includes(node)) return noLeg(command);
  const legs = nodes.map((each): [NodeId, Leg] => [
    each,
    { id: legIds[each] ?? NO_DISK, state: each === node ? 'current' : 'incomplete' },
  ]);
  const mirror = {
    id,
    ...(version && { version }),
    ...(command.isReplicated && { isReplicated: true as const }),
    legBytes,
    blockBytes,
    legs: Object.fromEntries(legs),
    ...UNPAIRED,
    pairings: state.lastPairing ?? 0,
  };
  return change(state, group, command, mirror, { event: 'mirror-created', detail: `by ${by}` });
};

/**
 * The other leg gets no more writes. The owner of the group may ask for that, and so may the node with the only current
 * leg. It is refused once the group has another owner, because that node may have ended its export already (P2).
 */
export const goAlone: GroupRule<'mirror-alone'> = (state, group, command) => {
  const { node, forgetsMark, growth } = command;
  const mirror = mirrorOf(state, command);
  if (mirror === null || legOf(mirror, node)?.state !== 'current') return staleLeg(command);
  const peer = peerOf(mirror, node);
  const wasRedundant = legOf(mirror, peer)?.state === 'current';
  if (wasRedundant && group.owner !== node)
    return refuse('NOT_OWNER', `${node} does not own ${command.group}`);
  if (hasOutdatedCheck(mirror, command)) return generationChanged(command);
  if (growth !== undefined && !(wasRedundant && growth.legBytes === mirror.growsTo))
    return refuse('MIRROR_CHANGED', `the growth of ${mirrorKey(command)}`);
  const sized = growth === undefined ? mirror : grown(mirror, growth);
  const alone = { ...outdated(sized, peer), pairing: null, ...(forgetsMark && UNMARKED) };
  const line = { event: 'mirror-alone', detail: `without ${peer}: ${command.detail}` } as const;
  return change(state, group, command, alone, wasRedundant ? line : null);
};

/**
 * An operator has stopped the databases on these resources, and may now change their files on `node`. A standby would
 * not get such a change, so it must not take over.
 */
export function withoutStandbys(
  state: ClusterState,
  { group, node }: Pick<CommandOf<'stopped'>, 'group' | 'node'>,
  resources: GroupState['definition']['resources'],
): ClusterState {
  const changed = resources.filter(isReplicated).flatMap(({ name: resource }) => {
    const mirror = mirrorOf(state, { group, resource });
    const leg = mirror && legOf(mirror, node);
    if (mirror === null || leg?.state !== 'current' || leg.isRolledBack) return [];
    const alone = { ...outdated(mirror, peerOf(mirror, node)), pairing: null };
    return [[mirrorKey({ group, resource }), alone] as const];
  });
  if (changed.length === 0) return state;
  return { ...state, mirrors: { ...state.mirrors, ...Object.fromEntries(changed) } };
}

/** A late mark has been committed since the node has checked its leg, and the leg lacks the mark's generation. */
function hasOutdatedCheck(mirror: MirrorState, { generation }: CommandOf<'mirror-alone'>): boolean {
  return generation !== undefined && lacksGeneration(generation, leastAgeOf(mirror));
}

/** `node` is about to export its leg to the other node. */
export const joinMirror: GroupRule<'mirror-join'> = (state, group, command) => {
  const { node, legId, pairing, over, isEncrypted } = command;
  const mirror = mirrorOf(state, command);
  const leg = mirror && legOf(mirror, node);
  if (mirror === null || leg?.id !== legId) return noLeg(command);
  const source = peerOf(mirror, node);
  if (leg.state === 'current' || pairing !== mirror.pairings + 1)
    return refuse('MIRROR_CHANGED', `pairing ${pairing} of ${mirrorKey(command)}`);
  if (legOf(mirror, source)?.state !== 'current') return staleLeg({ ...command, node: source });
  if (memberOf(state, node) === null) return refuse('UNKNOWN_NODE', `node ${node}`);
  // Without a majority, the owner could not go on alone. A disarm promises that it needs none.
  if (state.disarmed !== undefined) return refuse('LEASE_EXTENDED', 'the cluster is disarmed');
  const keepsState = state.level >= GENERATION_LEVEL;
  const joined: MirrorState = {
    ...(keepsState ? mirror : withLeg(mirror, node, { ...leg, state: 'incomplete' })),
    pairing: {
      id: pairing,
      source,
      ...(over !== undefined && { over }),
      ...(isEncrypted && { isEncrypted }),
    },
    pairings: pairing,
    ...(!hasSeenMark(state, mirror, command) && UNMARKED),
  };
  const lastPairing = Math.max(pairing, state.lastPairing ?? 0);
  return change({ ...state, lastPairing }, group, command, joined, null);
};

function hasSeenMark(
  { level }: ClusterState,
  { mark, markGeneration }: MirrorState,
  { era, generation }: CommandOf<'mirror-join'>,
): boolean {
  if (mark === null) return false;
  if (level < GENERATION_LEVEL) return era !== null && era >= mark;
  return markGeneration !== undefined && hasReached(generation ?? null, markGeneration);
}

/** The source is connected, and is about to make its first write to the other leg. */
export const beginCopy: GroupRule<'mirror-copy'> = (state, group, command) => {
  const mirror = mirrorOf(state, command);
  if (mirror === null || !isPairing(mirror, command)) return pairingEnded(command);
  const target = peerOf(mirror, command.node);
  const leg = legOf(mirror, target);
  // This entry may be a late duplicate, and the copy complete.
  if (leg?.state !== 'stale') return acceptGroup(state, group);
  const begun = withLeg(mirror, target, { ...leg, state: 'incomplete' });
  return change(state, group, command, begun, null);
};

/** The copy has reached `copiedBytes`. Up to there, both legs have flushed all writes of the eras before `mark`. */
export const checkpointCopy: GroupRule<'mirror-checkpoint'> = (state, group, command) => {
  const { mark, copiedBytes, generation } = command;
  const mirror = mirrorOf(state, command);
  if (mirror === null || !isPairing(mirror, command)) return pairingEnded(command);
  const before = mirror.backlog ?? { fromBytes: 0, since: mirror.mark };
  const advanced = withGeneration(mirror, generation);
  // A copy that has resumed first repeats what was written meanwhile.
  if (copiedBytes <= before.fromBytes || currentLegs(mirror).length === 2)
    return change(state, group, command, advanced, null);
  const backlog = { fromBytes: copiedBytes, since: before.since };
  return change(state, group, command, { ...withMark(advanced, mark, generation), backlog }, null);
};

/** The source writes to both legs, and has flushed all writes of the eras before `mark`. */
export const mirrorSynced: GroupRule<'mirror-synced'> = (state, group, command) => {
  const { node, mark, generation } = command;
  const mirror = mirrorOf(state, command);
  if (mirror === null || !isPairing(mirror, command)) return pairingEnded(command);
  const legs = mapValues(mirror.legs, (leg): Leg => ({ ...leg, state: 'current' }));
  const isLate = mark < (mirror.mark ?? 0);
  const marked = isLate ? mirror : withMark(withGeneration(mirror, generation), mark, generation);
  const synced = { ...marked, legs, backlog: null };
  const line = { event: 'mirror-synced', detail: `with ${peerOf(mirror, node)}` } as const;
  return change(state, group, command, synced, currentLegs(mirror).length < 2 ? line : null);
};

/** The only current leg has got a later generation. */
export const advanceGeneration: GroupRule<'mirror-generation'> = (state, group, command) => {
  const { node, generation } = command;
  const mirror = mirrorOf(state, command);
  const isOnlyLeg = mirror !== null && isEqual(currentLegs(mirror), [node]);
  if (!isOnlyLeg || generation.lineage !== lineageOf(mirror)) return generationChanged(command);
  return change(state, group, command, withGeneration(mirror, generation), null);
};

/** Both disks have at least `legBytes`. A running stack cannot change its size, so this only notes the wish. */
export const growMirror: GroupRule<'mirror-grow'> = (state, group, command) => {
  const { id, legBytes, resource, by } = command;
  const key = mirrorKey(command);
  const mirror = mirrorOf(state, command);
  if (mirror?.id !== id || legBytes <= mirror.legBytes) return refuse('MIRROR_CHANGED', key);
  if (mirror.version === undefined)
    return refuse('GROW_IMPOSSIBLE', `${key} has a label of version 1, and cannot grow`);
  if (currentLegs(mirror).length < 2)
    return refuse('GROW_IMPOSSIBLE', `not both legs of ${key} are current`);
  const mirrors = { ...state.mirrors, [key]: { ...mirror, growsTo: legBytes } };
  const line = { event: 'mirror-grows', detail: `${resource}, by ${by}` } as const;
  return acceptGroup({ ...state, mirrors }, group, line);
};

/** The record of changed chunks cannot be trusted, so the next copy is a full one. */
export const forgetMark: GroupRule<'mirror-forget'> = (state, group, command) => {
  const mirror = mirrorOf(state, command);
  if (mirror === null) return refuse('MIRROR_NOT_CREATED', mirrorKey(command));
  const line = { event: 'mirror-forgot', detail: command.detail } as const;
  const forgotten = { ...withRollback(mirror, command), ...UNPAIRED };
  return change(state, group, command, forgotten, mirror.mark === null ? null : line);
};

/** The leg does not become stale, because a copy would then overwrite it while an operator restores the other leg. */
function withRollback(mirror: MirrorState, { node, rollback }: CommandOf<'mirror-forget'>) {
  const leg = legOf(mirror, node);
  const isUpToDate = isEqual(rollback, { lineage: lineageOf(mirror), pairings: mirror.pairings });
  if (leg?.state !== 'current' || !isUpToDate) return mirror;
  return withLeg(mirror, node, { ...leg, isRolledBack: true });
}

/** A new disk has its label. The definition says which leg stays, so the new one may be on another node. */
export const replaceLeg: GroupRule<'mirror-replace'> = (state, group, command) => {
  const { node, legId, by } = command;
  const mirror = mirrorOf(state, command);
  if (mirror === null) return refuse('MIRROR_NOT_CREATED', mirrorKey(command));
  const nodes = definedNodes(group, command);
  const source = nodes.find((other) => other !== node);
  if (source === undefined || !nodes.includes(node)) return noLeg(command);
  const kept = legOf(mirror, source);
  if (kept?.state !== 'current')
    return legOf(mirror, node)?.state === 'current'
      ? refuse('MIRROR_ONLY_LEG', `the leg of ${node}`)
      : staleLeg({ ...command, node: source });
  if (group.owner === node) {
    const detail = `${command.group} runs on the leg of ${node}; \`holdfast move ${command.group}\` is enough`;
    return refuse('GROUP_OWNED', detail);
  }
  const legs = { [source]: kept, [node]: { id: legId, state: 'incomplete' } as const };
  const line = { event: 'mirror-replaced', detail: `by ${by}` } as const;
  // The new disk may be too small for a growth that was asked for.
  const { growsTo: _, ...replaced } = { ...mirror, legs, ...UNPAIRED };
  return change(state, group, command, replaced, line);
};

/**
 * An operator declares the leg of `node` current, and gives up all writes that only the other leg has. The command
 * carries what the label says, because the log may be older than the disk after `recover` or `restore`.
 */
export const trustLeg: GroupRule<'mirror-trust'> = (state, group, command) => {
  const { id, legBytes, blockBytes, node, legId, peerLegId, mayBeIncomplete, by } = command;
  const nodes = definedNodes(group, command);
  const peer = nodes.find((other) => other !== node);
  if (peer === undefined || !nodes.includes(node)) return noLeg(command);
  const known = mirrorWithId(state, id)?.mirror ?? null;
  const leg = known && legOf(known, node);
  if (leg?.id === legId && leg.state === 'incomplete' && !mayBeIncomplete)
    return refuse('MIRROR_LEG_INCOMPLETE', `the leg of ${node}`);
  const peerLeg = known && legOf(known, peer);
  const legs: MirrorState['legs'] = {
    [node]: { id: legId, state: 'current' },
    [peer]: {
      id: peerLegId ?? peerLeg?.id ?? NO_DISK,
      state: peerLeg?.state === 'incomplete' ? 'incomplete' : 'stale',
    },
  };
  const pairings = mirrorOf(state, command)?.pairings ?? state.lastPairing ?? 0;
  const { version, lineage, generation } = command;
  const mirror: MirrorState = {
    id,
    ...(version && { version }),
    ...(command.isReplicated && { isReplicated: true as const }),
    legBytes,
    blockBytes,
    legs,
    ...UNPAIRED,
    pairings,
    ...(lineage !== undefined && { lineage }),
    ...(generation && { generation }),
  };
  // The same disks may have had another name, and that record says nothing true any more.
  const others = Object.entries(state.mirrors ?? {}).filter(([, other]) => other.id !== id);
  const rest = { ...state, mirrors: Object.fromEntries(others) };
  const line = { event: 'mirror-trusted', detail: `by ${by}` } as const;
  return change(rest, { ...group, failures: [] }, command, mirror, line);
};

/** The name becomes free for a new mirror. The disks keep their labels, so `mirror-trust` can undo this. */
export const deleteMirror: GroupRule<'mirror-delete'> = (state, group, command) => {
  const key = mirrorKey(command);
  const mirror = mirrorOf(state, command);
  if (mirror?.id !== command.id) return refuse('MIRROR_CHANGED', key);
  if (group.owner !== null) return refuse('GROUP_OWNED', `${group.owner} owns ${command.group}`);
  const after = { ...state, mirrors: without(state.mirrors ?? {}, key) };
  const detail = `${command.resource}, by ${command.by}`;
  return acceptGroup(
    after,
    { ...group, failures: [] },
    { event: 'mirror-deleted', detail, ...kindOf(mirror) },
  );
};

/** These nodes have left the cluster, or the log may be older than their disks. */
export function withStaleLegs(state: ClusterState, nodes: readonly NodeId[] | 'all'): ClusterState {
  if (state.mirrors === undefined) return state;
  const mirrors = mapValues(state.mirrors, (mirror) => {
    const affected = Object.keys(mirror.legs).filter(
      (node) => nodes === 'all' || nodes.includes(node),
    );
    return affected.length === 0 ? mirror : { ...affected.reduce(outdated, mirror), ...UNPAIRED };
  });
  return { ...state, mirrors };
}

const UNMARKED = { mark: null, backlog: null } as const;
const UNPAIRED = { pairing: null, ...UNMARKED } as const;

function isPairing({ pairing }: MirrorState, command: Paired): boolean {
  return pairing?.id === command.pairing && pairing.source === command.node;
}

/** A late entry may bring an earlier generation. */
function withGeneration(mirror: MirrorState, generation: Generation | undefined): MirrorState {
  const isNew = generation !== undefined && !hasReached(mirror.generation ?? null, generation);
  return isNew ? { ...mirror, generation } : mirror;
}

function withMark(
  mirror: MirrorState,
  mark: number,
  generation: Generation | undefined,
): MirrorState {
  const { markGeneration: _, ...rest } = mirror;
  return { ...rest, mark, ...(generation && { markGeneration: generation }) };
}

/** The eras begin at 1 again, and the legs differ only in the added space. */
function grown(
  { growsTo: _, ...mirror }: MirrorState,
  { legBytes, equalBytes }: NonNullable<CommandOf<'mirror-alone'>['growth']>,
): MirrorState {
  if (mirror.mark === null) return { ...mirror, legBytes };
  return { ...mirror, legBytes, mark: 1, backlog: { fromBytes: equalBytes, since: null } };
}

function outdated(mirror: MirrorState, node: NodeId): MirrorState {
  const leg = legOf(mirror, node);
  return leg?.state === 'current' ? withLeg(mirror, node, { id: leg.id, state: 'stale' }) : mirror;
}

function withLeg(mirror: MirrorState, node: NodeId, leg: Leg): MirrorState {
  return { ...mirror, legs: { ...mirror.legs, [node]: leg } };
}

function definedNodes({ definition }: GroupState, { resource }: MirrorName): readonly NodeId[] {
  const found = definition.resources.find(({ name }) => name === resource);
  return found !== undefined && hasLegs(found) ? [...legDevices(found).keys()] : [];
}

function change(
  state: ClusterState,
  group: GroupState,
  command: Named,
  mirror: MirrorState,
  line: Line | null,
): ApplyResult {
  const after = { ...state, mirrors: { ...state.mirrors, [mirrorKey(command)]: mirror } };
  if (line === null) return acceptGroup(after, group);
  const detail = `${command.resource}, ${line.detail}`;
  return acceptGroup(after, group, { ...line, node: command.node, detail, ...kindOf(mirror) });
}

/** The history has other words for a replicated database. */
function kindOf({ isReplicated }: MirrorState): Pick<HistoryEntry, 'isReplicated'> {
  return isReplicated ? { isReplicated } : {};
}

function pairingEnded(command: Paired): ApplyResult {
  return refuse('MIRROR_CHANGED', `pairing ${command.pairing} of ${mirrorKey(command)} has ended`);
}

function generationChanged(command: Named): ApplyResult {
  return refuse('MIRROR_CHANGED', `the generation of ${mirrorKey(command)}`);
}

function noLeg(command: Named): ApplyResult {
  return refuse('MIRROR_NO_LEG', `${command.node} has no such leg of ${mirrorKey(command)}`);
}

function staleLeg(command: Named): ApplyResult {
  return refuse('MIRROR_LEG_STALE', `the leg of ${mirrorKey(command)} on ${command.node}`);
}
