/**
 * The operator's commands for a mirror. Each one reads the disks and tries its log entry on a copy of the state before
 * it changes anything. A label comes before the entry that names it: a label that the log does not know harms nothing,
 * so an interrupted command can be repeated.
 *
 * It does not format. That takes longer than a request, so the command line does it (`disks/mirror-create.ts`).
 */
import { apply } from '../../cluster/apply/apply.ts';
import type { Command, CommandOf } from '../../cluster/command.ts';
import type { GroupDefinition } from '../../cluster/definition.ts';
import { ENCRYPTION_LEVEL } from '../../cluster/level.ts';
import {
  currentLegs,
  isMirror,
  leastAgeOf,
  legDevices,
  legOf,
  type MirrorName,
  type MirrorState,
  mirrorKey,
  mirrorNameOf,
  mirrorOf,
  mirrorSettings,
  mirrorWithId,
  NO_DISK,
} from '../../cluster/mirror.ts';
import { whyRolledBack } from '../../cluster/mirror-generation.ts';
import { allowsNode, policyOf } from '../../cluster/policy.ts';
import { groupOf, memberOf } from '../../cluster/queries.ts';
import type { ClusterState, GroupState } from '../../cluster/state.ts';
import type { OfKind } from '../../daemon/events.ts';
import { assertDefined } from '../../lib/assert.ts';
import { HoldfastError, hasCode, isProblemCode } from '../../lib/error.ts';
import type { Interconnect, Millis, NodeId } from '../../lib/ids.ts';
import type { Question, Reply } from '../../mesh/question.ts';
import { geometryOf, type LegFormat, usableBytes } from '../../mirror/geometry.ts';
import { type Label, labelOf, whyOtherLeg } from '../../mirror/label.ts';
import { refusalOfLabel, whyUnfit } from '../../mirror/labelling.ts';
import type {
  DeletedMirror,
  MirrorAnswer,
  MirrorComparison,
  MirrorGrowth,
  RequestOf,
  TrustAnswer,
} from '../api/operator.ts';

/** Each call rejects with a HoldfastError if it is refused. */
export type MirrorCluster = {
  /** The state, with everything that was committed before this call. */
  currentState(): Promise<ClusterState>;
  ask<Q extends Question>(node: NodeId, question: Q): Promise<OfKind<Reply, Q['kind']>>;
  order(command: Command): Promise<unknown>;
  /** Never stops the group. */
  redefine(definition: GroupDefinition, by: string): Promise<unknown>;
  randomId(): string;
  pause(ms: Millis): Promise<void>;
};

/** The mirror that a request means. */
type Subject = {
  readonly state: ClusterState;
  readonly group: GroupState;
  readonly name: MirrorName;
  /** From the definition. */
  readonly devices: ReadonlyMap<NodeId, string>;
  readonly mirror: MirrorState | null;
};

type Place = { readonly node: NodeId; readonly device: string };
type Disk = NonNullable<OfKind<Reply, 'mirror-disk'>['disk']>;
type Problem = { readonly code: string; readonly detail: string };

/** A node ends an export soon after its pairing has ended. */
const EXPORT_END = { tries: 10, pauseMs: 500 } as const;

export class MirrorCommands {
  readonly #cluster: MirrorCluster;

  constructor(cluster: MirrorCluster) {
    this.#cluster = cluster;
  }

  async create(request: RequestOf<'createMirror'>, by: string): Promise<MirrorAnswer> {
    const subject = await this.#find(request);
    const { state, name, devices } = subject;
    if (subject.mirror !== null)
      throw new HoldfastError('MIRROR_EXISTS', { detail: mirrorKey(name) });
    // Its first copy would cross the network in clear text.
    if (state.level < ENCRYPTION_LEVEL) throw new HoldfastError('FEATURE_LEVEL_LOW');
    const source = placeOf(subject, request.source ?? preferredNode(subject));
    const target = otherPlace(subject, source.node);
    const other = this.#read(subject, target);
    // With one leg, the other disk need not exist yet. If it does, it has to fit later.
    const [first, second] = await Promise.all([
      this.#read(subject, source),
      request.oneLeg ? other.catch(unreadable) : other,
    ]);
    const id = this.#cluster.randomId();
    const legBytes = usableBytes(Math.min(first.bytes, second?.bytes ?? Infinity));
    const sizes = { version: 2, legBytes, blockBytes: first.blockBytes } as const;
    const legOn = (place: Place, disk: Disk) => ({
      place,
      disk,
      label: this.#newLabel(state, { id, ...sizes }, place),
    });
    const found = [legOn(source, first), ...(second ? [legOn(target, second)] : [])];
    const legs = request.oneLeg ? found.slice(0, 1) : found;
    for (const { place, disk, label } of found) refuse(place, whyUnfit(place.device, disk, label));
    for (const { place, disk, label } of legs) checkLabel(state, place, disk, label);
    const legIds = {
      [target.node]: NO_DISK,
      ...Object.fromEntries(legs.map(({ label }) => [label.node, label.leg])),
    };
    const { node } = source;
    const commands: Command[] = [
      { kind: 'mirror-create', ...name, node, id, ...sizes, legIds, by },
    ];
    // The maintenance comes first, or the group would start on a device without a file system.
    if (request.maintenance) commands.unshift({ kind: 'set-up-to', ...name, by });
    tryOut(state, commands);
    if (!request.dryRun) {
      for (const { place, label } of legs) await this.#label(subject, place, label);
      for (const { place, label } of legs) await this.#checkKeptLabel(subject, place, label);
      for (const command of commands) await this.#cluster.order(command);
    }
    return answerOf(name, devices, node, sizes);
  }

  async replace(request: RequestOf<'replaceLeg'>, by: string): Promise<MirrorAnswer> {
    const subject = await this.#find(request);
    const { state, group, name } = subject;
    const mirror = createdMirror(subject);
    const defined = placeOf(subject, request.node);
    const { node } = defined;
    const place = { node, device: request.device ?? defined.device };
    const kept = otherPlace(subject, node);
    const label = this.#newLabel(state, mirror, place);
    const command: Command = { kind: 'mirror-replace', ...name, node, legId: label.leg, by };
    tryOut(state, [command]);
    // The old disk may be current, and must not be given up for a leg that is lost.
    const [disk, fault] = await Promise.all([
      this.#read(subject, place),
      this.#faultOfLeg(subject, kept),
    ]);
    if (fault !== null) throw fault;
    if (disk.label !== null && disk.label.leg === legOf(mirror, node)?.id) {
      const detail = `${textOf(place)} is the present leg, which Holdfast brings up to date by itself`;
      throw new HoldfastError('MIRROR_DISK_HAS_DATA', { detail });
    }
    checkLabel(state, place, disk, label);
    const devices = new Map([...subject.devices, [node, place.device]]);
    if (place.device === defined.device) await this.#labelInPlace(subject, place, label, by);
    else {
      if (group.pending !== null) {
        const detail = `a new definition of ${name.group} is not in force yet`;
        throw new HoldfastError('GROUP_OWNED', { detail });
      }
      await this.#label(subject, place, label);
      // Once the log knows the new leg, a repetition would refuse its disk. So that entry is the last one.
      await this.#cluster.redefine(withLegs(group.definition, name, devices), by);
    }
    await this.#cluster.order(command);
    return answerOf(name, devices, kept.node, mirror);
  }

  async trust(request: RequestOf<'trustLeg'>, by: string): Promise<TrustAnswer> {
    const subject = await this.#find(request);
    const { state, name, devices } = subject;
    const place = placeOf(subject, request.node);
    const peer = otherPlace(subject, place.node);
    const [disk, peerDisk] = await Promise.all([
      this.#read(subject, place),
      this.#read(subject, peer).catch(unreadable),
    ]);
    const label = ownLabel(subject, place, disk);
    const found = peerDisk?.label ?? null;
    const { cluster, mirror: id, version, legBytes, blockBytes, leg: legId, node } = label;
    const isPeerLeg = found?.cluster === cluster && found.mirror === id && found.node === peer.node;
    const was = stateOfLeg(state, node, disk);
    // After a rename, this command takes the mirror over, and a current leg loses nothing by that.
    const isRenamed = was === 'current' && isPeerLeg && subject.mirror?.id !== id;
    if (stateOfLeg(state, peer.node, peerDisk) === 'current' && !isRenamed) {
      const detail = `${textOf(peer)} has all acknowledged writes, and answers`;
      throw new HoldfastError('MIRROR_TRUST_NEEDLESS', { detail });
    }
    const command: Command = {
      kind: 'mirror-trust',
      ...name,
      node,
      id,
      legBytes,
      blockBytes,
      legId,
      peerLegId: isPeerLeg ? found.leg : null,
      mayBeIncomplete: request.incomplete,
      lineage: this.#cluster.randomId(),
      ...(version && { version }),
      ...(disk.generation && { generation: disk.generation }),
      by,
    };
    tryOut(state, [command]);
    if (request.yes) await this.#cluster.order(command);
    return { ...answerOf(name, devices, node, label), was, isOtherLegFound: isPeerLeg };
  }

  /** It does not fail for a mirror that cannot grow, because the layers above it may still have free space. */
  async grow(request: RequestOf<'growMirror'>, by: string): Promise<MirrorGrowth> {
    const subject = await this.#find(request);
    const { state, name, devices } = subject;
    const mirror = createdMirror(subject);
    const fromBytes = geometryOf(mirror).dataBytes;
    const unchanged = { resource: name.resource, fromBytes, toBytes: fromBytes };
    const sizeOn = async ([node, device]: readonly [NodeId, string]) => {
      const place = { node, device };
      await this.#cluster.ask(node, { kind: 'rescan', group: name.group });
      return usableBytes((await this.#read(subject, place)).bytes);
    };
    let command: CommandOf<'mirror-grow'>;
    try {
      const legBytes = Math.min(...(await Promise.all([...devices].map(sizeOn))));
      if (legBytes <= usableBytes(mirror.legBytes)) return { ...unchanged, obstacle: null };
      command = { kind: 'mirror-grow', ...name, id: mirror.id, legBytes, by };
      tryOut(state, [command]);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      const { node, detail = error.code } = error.context;
      return { ...unchanged, obstacle: node === undefined ? `${detail}` : `${node}: ${detail}` };
    }
    if (request.yes) await this.#cluster.order(command);
    const toBytes = geometryOf({ ...mirror, legBytes: command.legBytes }).dataBytes;
    return { ...unchanged, toBytes, obstacle: null };
  }

  /** It reads no disk, because both may be lost. */
  async delete(request: RequestOf<'deleteMirror'>, by: string): Promise<DeletedMirror> {
    const subject = await this.#find(request);
    const { state, group, name } = subject;
    const mirror = createdMirror(subject);
    if (group.owner !== null) {
      const detail = `${name.group} runs on ${group.owner}; \`holdfast stop ${name.group}\` is enough`;
      throw new HoldfastError('GROUP_OWNED', { detail });
    }
    const command: Command = { kind: 'mirror-delete', ...name, id: mirror.id, by };
    tryOut(state, [command]);
    if (request.yes) await this.#cluster.order(command);
    return { resource: name.resource, current: [...currentLegs(mirror)] };
  }

  async verify(request: RequestOf<'verifyMirror'>, by: string): Promise<MirrorComparison> {
    const subject = await this.#find(request);
    const { name } = subject;
    const mirror = createdMirror(subject);
    const current = currentLegs(mirror);
    if (mirror.pairing === null || current.length < 2) {
      const detail =
        current.length < 2
          ? `not both legs of ${mirrorKey(name)} are current`
          : `${name.group} is not running`;
      throw new HoldfastError('MIRROR_NOT_PAIRED', { detail });
    }
    const node = mirror.pairing.source;
    const question = { kind: 'mirror-compare', ...name, begins: request.step === 'begin' } as const;
    const { comparison, problem } = await this.#cluster.ask(node, question);
    if (problem !== null) throw errorOf(problem, node);
    if (comparison === null || comparison.state === 'interrupted')
      throw new HoldfastError('MIRROR_NOT_PAIRED', { detail: 'the comparison was interrupted' });
    const { state, ...found } = comparison;
    if (state === 'unreadable')
      throw new HoldfastError('MIRROR_BAD_SECTOR', {
        node,
        detail: `soon after byte ${found.doneBytes} of the data; earlier differences: ${found.differingRegions}`,
      });
    if (request.step === 'repair' && found.differingRegions > 0) {
      const detail = `the legs differ, by ${by}`;
      await this.#cluster.order({ kind: 'mirror-forget', ...name, node, detail });
    }
    const { dataBytes, regionBytes } = geometryOf(mirror);
    const isDone = state === 'complete';
    return { resource: name.resource, source: node, dataBytes, regionBytes, isDone, ...found };
  }

  async #find(request: { readonly group: string; readonly resource: string | null }) {
    const state = await this.#cluster.currentState();
    const group = groupOf(state, request.group);
    if (group === null) throw new HoldfastError('UNKNOWN_GROUP', { group: request.group });
    const mirrors = group.definition.resources.filter(isMirror);
    const [only, another] = mirrors.filter(({ name }) => name === (request.resource ?? name));
    if (only === undefined || another !== undefined) {
      const names = mirrors.map(({ name }) => name).join(', ');
      const detail = names ? `name one of these mirrors: ${names}` : 'the group has no mirror';
      throw new HoldfastError('UNKNOWN_RESOURCE', { group: request.group, detail });
    }
    const name = { group: request.group, resource: only.name };
    return { state, group, name, devices: legDevices(only), mirror: mirrorOf(state, name) };
  }

  #newLabel(
    { clusterId }: ClusterState,
    { id, version, legBytes, blockBytes }: LegFormat & Pick<MirrorState, 'id' | 'blockBytes'>,
    { node }: Place,
  ): Label {
    const leg = this.#cluster.randomId();
    const format = { ...(version && { version }), legBytes, blockBytes };
    return { cluster: clusterId ?? '', mirror: id, node, leg, ...format };
  }

  #read(subject: Subject, place: Place): Promise<Disk> {
    return readDisk(this.#cluster, subject, place);
  }

  async #label({ name }: Subject, { node, device }: Place, label: Label): Promise<void> {
    const question = { kind: 'mirror-label', ...name, device, label } as const;
    const { problem } = await this.#cluster.ask(node, question);
    if (problem !== null) throw errorOf(problem, node);
  }

  /** If the operator has wiped the old disk to use it again, its export may still claim it. */
  async #labelInPlace(subject: Subject, place: Place, label: Label, by: string): Promise<void> {
    const { name, mirror } = subject;
    if (!mirror?.pairing) return await this.#label(subject, place, label);
    const detail = `the disk of ${place.node} is replaced, by ${by}`;
    await this.#cluster.order({ kind: 'mirror-forget', ...name, node: place.node, detail });
    for (let tries = 1; ; tries++) {
      try {
        return await this.#label(subject, place, label);
      } catch (error) {
        if (tries === EXPORT_END.tries || hasCode(error, 'NODE_UNANSWERED')) throw error;
      }
      await this.#cluster.pause(EXPORT_END.pauseMs);
    }
  }

  /** If both nodes see one disk, the second label has overwritten the first. */
  async #checkKeptLabel(subject: Subject, place: Place, label: Label): Promise<void> {
    const why = whyOtherLeg((await this.#read(subject, place)).label, label);
    if (why === null) return;
    const detail = `${textOf(place)} has lost its new label, and ${why}; each node needs a disk of its own`;
    throw new HoldfastError('MIRROR_DISK_UNFIT', { detail });
  }

  async #faultOfLeg(subject: Subject, place: Place): Promise<HoldfastError | null> {
    const disk = await this.#read(subject, place);
    const isOwn = disk.label?.mirror === subject.mirror?.id;
    if (isOwn && stateOfLeg(subject.state, place.node, disk) === 'current') return null;
    return new HoldfastError('MIRROR_WRONG_DISK', {
      detail: `${textOf(place)} is not the current leg, from which the new disk would be copied`,
    });
  }
}

/**
 * Refuses a definition in which the owner would not find its leg. Without its name in `legs`, the owner would give
 * the mirror up at once. With a wrong path, it would run on, and fail at its next start.
 *
 * @throws HoldfastError GROUP_OWNED, MIRROR_WRONG_DISK, and those of reading the disk
 */
export async function checkOwnersLegs(
  cluster: Pick<MirrorCluster, 'ask'>,
  state: ClusterState,
  { group: name, resources }: GroupDefinition,
) {
  const group = groupOf(state, name);
  if (group?.owner == null) return;
  const node = group.owner;
  for (const resource of resources.filter(isMirror)) {
    const mirrorName = { group: name, resource: resource.name };
    const mirror = mirrorOf(state, mirrorName);
    const expected = mirror && labelOf(state.clusterId ?? '', mirror, node);
    const before = group.definition.resources.find((each) => each.name === resource.name);
    const device = legDevices(resource).get(node);
    if (!expected || !before || device === legDevices(before).get(node)) continue;
    if (device === undefined) {
      const detail = `${name} runs on the leg of ${node}, which \`legs\` no longer names; move or stop it first`;
      throw new HoldfastError('GROUP_OWNED', { detail });
    }
    const place = { node, device };
    const { label } = await readDisk(cluster, { state, name: mirrorName }, place);
    const why = whyOtherLeg(label, expected);
    if (why !== null)
      throw new HoldfastError('MIRROR_WRONG_DISK', { detail: `${textOf(place)} ${why}` });
  }
}

/** @throws {HoldfastError} RESOURCE_MISCONFIGURED if a mirror prefers an interconnect that is not among these */
export function checkInterconnects(
  { group, resources }: GroupDefinition,
  known: readonly Interconnect[],
) {
  for (const resource of resources.filter(isMirror)) {
    const { interconnect } = mirrorSettings(resource);
    if (interconnect === null || known.includes(interconnect)) continue;
    const detail = `${group}/${resource.name} prefers ${interconnect}, but the interconnects are ${known.join(', ')}`;
    throw new HoldfastError('RESOURCE_MISCONFIGURED', { detail });
  }
}

async function readDisk(
  cluster: Pick<MirrorCluster, 'ask'>,
  { state, name }: Pick<Subject, 'state' | 'name'>,
  { node, device }: Place,
): Promise<Disk> {
  if (memberOf(state, node) === null) throw new HoldfastError('UNKNOWN_NODE', { node });
  const question = { kind: 'mirror-disk', ...name, device } as const;
  const { disk, problem } = await cluster.ask(node, question);
  if (problem !== null) throw errorOf(problem, node);
  return assertDefined(disk, 'the disk of a reply without a problem');
}

function textOf({ node, device }: Place): string {
  return `${device} on ${node}`;
}

function placeOf({ name, devices }: Subject, node: NodeId): Place {
  const device = devices.get(node);
  if (device !== undefined) return { node, device };
  const nodes = [...devices.keys()].join(' and ');
  const detail = `the legs of ${mirrorKey(name)} are on ${nodes}; to use ${node}, first change \`legs\``;
  throw new HoldfastError('MIRROR_NO_LEG', { detail });
}

function otherPlace(subject: Subject, node: NodeId): Place {
  const other = [...subject.devices.keys()].find((each) => each !== node);
  return placeOf(subject, assertDefined(other, 'the second leg of a checked definition'));
}

/** The group can start only on this node until the first copy has ended. */
function preferredNode({ group: { definition }, devices }: Subject): NodeId {
  const nodes = [...definition.preferred, ...devices.keys()].filter((node) => devices.has(node));
  return nodes.find((node) => allowsNode(policyOf(definition), node)) ?? nodes[0] ?? '';
}

function createdMirror({ mirror, name }: Subject): MirrorState {
  if (mirror !== null) return mirror;
  throw new HoldfastError('MIRROR_NOT_CREATED', { detail: mirrorKey(name) });
}

/** What the log knows about this disk of the node, under whatever name, unless the disk itself is older. */
function stateOfLeg(state: ClusterState, node: NodeId, disk: Disk | null): TrustAnswer['was'] {
  const mirror = disk?.label && mirrorWithId(state, disk.label.mirror)?.mirror;
  const expected = mirror && labelOf(state.clusterId ?? '', mirror, node);
  if (!expected || whyOtherLeg(disk.label, expected) !== null) return 'unknown';
  if (legOf(mirror, node)?.isRolledBack) return 'rolled-back';
  const known = legOf(mirror, node)?.state ?? 'unknown';
  if (known !== 'current') return known;
  return whyRolledBack(disk, leastAgeOf(mirror)) === null ? known : 'rolled-back';
}

/** @throws {HoldfastError} MIRROR_WRONG_DISK unless the disk is a leg of this node that no other mirror uses */
function ownLabel({ state, name }: Subject, place: Place, { label }: Disk): Label {
  const wrong = (why: string) =>
    new HoldfastError('MIRROR_WRONG_DISK', { detail: `${textOf(place)} ${why}` });
  if (label === null) throw wrong('has no label');
  if (label.cluster !== state.clusterId) throw wrong(`belongs to cluster ${label.cluster}`);
  if (label.node !== place.node) throw wrong(`is the leg of ${label.node}`);
  const key = mirrorWithId(state, label.mirror)?.key ?? mirrorKey(name);
  if (key !== mirrorKey(name) && isDefined(state, mirrorNameOf(key)))
    throw wrong(`is a leg of ${key}`);
  return label;
}

function isDefined(state: ClusterState, { group, resource }: MirrorName): boolean {
  const resources = groupOf(state, group)?.definition.resources ?? [];
  return resources.some((each) => each.name === resource && isMirror(each));
}

function checkLabel(state: ClusterState, place: Place, disk: Disk, label: Label): void {
  refuse(place, refusalOfLabel(place.device, disk, label, state));
}

function refuse({ node }: Place, problem: Problem | null): void {
  if (problem !== null) throw errorOf(problem, node);
}

/** @throws {HoldfastError} the refusal of the first command that the log would refuse */
function tryOut(before: ClusterState, commands: readonly Command[]): void {
  let state = before;
  for (const command of commands) {
    const { state: after, outcome } = apply(state, 0, command);
    if (!outcome.ok) throw new HoldfastError(outcome.code, { detail: outcome.detail });
    state = after;
  }
}

function withLegs(
  definition: GroupDefinition,
  { resource }: MirrorName,
  devices: Subject['devices'],
): GroupDefinition {
  const legs = [...devices].map(([node, device]) => `${node}=${device}`).toSorted();
  const resources = definition.resources.map((each) =>
    each.name === resource ? { ...each, parameters: { ...each.parameters, legs } } : each,
  );
  return { ...definition, resources };
}

function answerOf(
  { resource }: MirrorName,
  devices: Subject['devices'],
  source: NodeId,
  format: LegFormat,
): MirrorAnswer {
  const { dataBytes } = geometryOf(format);
  return { resource, source, dataBytes, legs: Object.fromEntries(devices) };
}

function errorOf({ code, detail }: Problem, node: NodeId): HoldfastError {
  return new HoldfastError(isProblemCode(code) ? code : 'INTERNAL', { node, detail });
}

function unreadable(error: unknown): null {
  if (error instanceof HoldfastError) return null;
  throw error;
}
