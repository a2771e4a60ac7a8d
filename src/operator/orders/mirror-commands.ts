/**
 * The operator's commands for a mirror. Each one reads the disks and tries its log entry on a copy of the state before
 * it changes anything. A label comes before the entry that names it: a label that the log does not know harms nothing,
 * so an interrupted command can be repeated.
 *
 * It does not format. That takes longer than a request, so the command line does it (`disks/mirror-create.ts`).
 * The legs of a replicated database are directories, which `replica-commands.ts` handles.
 */
import type { Command, CommandOf } from '../../cluster/command.ts';
import type { GroupDefinition } from '../../cluster/definition.ts';
import { ENCRYPTION_LEVEL } from '../../cluster/level.ts';
import {
  currentLegs,
  hasLegs,
  isReplicated,
  leastAgeOf,
  legDevices,
  legOf,
  type MirrorName,
  type MirrorState,
  mirrorKey,
  mirrorOf,
  mirrorSettings,
  mirrorWithId,
  NO_DISK,
  placesKey,
} from '../../cluster/mirror.ts';
import { whyRolledBack } from '../../cluster/mirror-generation.ts';
import { groupOf, memberOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import type { OfKind } from '../../daemon/events.ts';
import { assertDefined } from '../../lib/assert.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import type { Interconnect, NodeId } from '../../lib/ids.ts';
import type { Reply } from '../../mesh/question.ts';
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
import {
  createdMirror,
  errorOf,
  type MirrorCluster,
  otherPlace,
  type Place,
  placeOf,
  preferredNode,
  refuse,
  type Subject,
  subjectOf,
  textOf,
  tryOut,
  unreadable,
  whyForeign,
} from './mirror-subject.ts';
import { ReplicaCommands } from './replica-commands.ts';

type Disk = NonNullable<OfKind<Reply, 'mirror-disk'>['disk']>;

/** A node ends an export soon after its pairing has ended. */
const EXPORT_END = { tries: 10, pauseMs: 500 } as const;

export class MirrorCommands {
  readonly #cluster: MirrorCluster;
  readonly #replicas: ReplicaCommands;

  constructor(cluster: MirrorCluster) {
    this.#cluster = cluster;
    this.#replicas = new ReplicaCommands(cluster);
  }

  async create(request: RequestOf<'createMirror'>, by: string): Promise<MirrorAnswer> {
    const subject = await this.#find(request);
    const { state, name, devices } = subject;
    if (subject.mirror !== null)
      throw new HoldfastError('MIRROR_EXISTS', { detail: mirrorKey(name) });
    if (isReplicated(subject.resource)) return await this.#replicas.create(subject, request, by);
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
    if (isReplicated(subject.resource)) return await this.#replicas.replace(subject, request, by);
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
      await this.#cluster.redefine(withLegs(group.definition, name, devices), by, state);
    }
    await this.#cluster.order(command);
    return answerOf(name, devices, kept.node, mirror);
  }

  async trust(request: RequestOf<'trustLeg'>, by: string): Promise<TrustAnswer> {
    const subject = await this.#find(request);
    if (isReplicated(subject.resource)) return await this.#replicas.trust(subject, request, by);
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
    if (isReplicated(subject.resource)) {
      const detail = `${mirrorKey(name)} is a directory; enlarge its file system on each node`;
      throw new HoldfastError('GROW_IMPOSSIBLE', { detail });
    }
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
    if (isReplicated(subject.resource)) {
      const detail = `a standby's files always differ from its primary's; check ${name.group} with pg_amcheck`;
      throw new HoldfastError('USAGE', { detail });
    }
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

  async #find(request: Parameters<typeof subjectOf>[1]): Promise<Subject> {
    return subjectOf(await this.#cluster.currentState(), request);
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
  for (const resource of resources.filter(hasLegs)) {
    const mirrorName = { group: name, resource: resource.name };
    const mirror = mirrorOf(state, mirrorName);
    const expected = mirror && labelOf(state.clusterId ?? '', mirror, node);
    const before = group.definition.resources.find((each) => each.name === resource.name);
    const device = legDevices(resource).get(node);
    if (!expected || !before || device === legDevices(before).get(node)) continue;
    if (device === undefined) {
      const key = placesKey(resource);
      const detail = `${name} runs on the leg of ${node}, which \`${key}\` no longer names; move or stop it first`;
      throw new HoldfastError('GROUP_OWNED', { detail });
    }
    // `replicated-changes.ts` judges another `directory`.
    if (isReplicated(resource)) continue;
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
  for (const resource of resources.filter(hasLegs)) {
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

/** @throws {HoldfastError} MIRROR_WRONG_DISK */
function ownLabel(subject: Subject, place: Place, { label }: Disk): Label {
  const why = label === null ? 'has no label' : whyForeign(subject, place, label);
  if (label !== null && why === null) return label;
  throw new HoldfastError('MIRROR_WRONG_DISK', { detail: `${textOf(place)} ${why}` });
}

function checkLabel(state: ClusterState, place: Place, disk: Disk, label: Label): void {
  refuse(place, refusalOfLabel(place.device, disk, label, state));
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
