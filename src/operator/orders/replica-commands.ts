/**
 * `mirror create`, `replace` and `trust` for a replicated database. A label allows a copy to overwrite its directory,
 * so only a directory without data of its own gets one, apart from that of the first primary.
 *
 * The order of the steps is that of `mirror-commands.ts`. Reference: src/replica/README.md.
 */
import type { Command } from '../../cluster/command.ts';
import { legOf, mirrorKey, mirrorWithId, NO_DISK } from '../../cluster/mirror.ts';
import { memberOf } from '../../cluster/queries.ts';
import { assertDefined } from '../../lib/assert.ts';
import { isEqual } from '../../lib/equal.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { CONTENT, type Label, type LegReading } from '../../replica/exchange.ts';
import { faultOfLeg, standingOf } from '../../replica/situation.ts';
import type { MirrorAnswer, RequestOf, TrustAnswer } from '../api/operator.ts';
import {
  createdMirror,
  type MirrorCluster,
  otherPlace,
  type Place,
  placeOf,
  preferredNode,
  refuse,
  type Subject,
  textOf,
  tryOut,
  unreadable,
  whyForeign,
} from './mirror-subject.ts';

type Directory = Place & LegReading;

/** The fields of an entry that describe the legs. */
const FORMAT = { isReplicated: true, legBytes: 0, blockBytes: 0 } as const;

export class ReplicaCommands {
  readonly #cluster: MirrorCluster;

  constructor(cluster: MirrorCluster) {
    this.#cluster = cluster;
  }

  async create(
    subject: Subject,
    request: RequestOf<'createMirror'>,
    by: string,
  ): Promise<MirrorAnswer> {
    const { state, name } = subject;
    const wanted = placeOf(subject, request.source ?? preferredNode(subject));
    const reading = this.#read(subject, otherPlace(subject, wanted.node));
    const [first, second] = await Promise.all([
      this.#read(subject, wanted),
      request.oneLeg ? reading.catch(unreadable) : reading,
    ]);
    const found = second === null ? [first] : [first, second];
    for (const directory of found) checkUnused(subject, directory);
    const source = chooseSource(found, request);
    const legs = request.oneLeg ? [source] : found;
    for (const leg of legs) if (leg !== source) checkDispensable(leg, source);
    const id = this.#cluster.randomId();
    const labels = legs.map((leg) => this.#newLabel(subject, id, leg));
    const legIds = {
      [otherPlace(subject, source.node).node]: NO_DISK,
      ...Object.fromEntries(labels.map(({ node, leg }) => [node, leg])),
    };
    const { node } = source;
    const command: Command = { kind: 'mirror-create', ...name, node, id, ...FORMAT, legIds, by };
    tryOut(state, [command]);
    if (!request.dryRun) {
      for (const label of labels) await this.#label(subject, label);
      for (const label of labels) await this.#checkKeptLabel(subject, label);
      await this.#cluster.order(command);
    }
    return answerOf(subject, node);
  }

  async replace(
    subject: Subject,
    request: RequestOf<'replaceLeg'>,
    by: string,
  ): Promise<MirrorAnswer> {
    const { state, name } = subject;
    const mirror = createdMirror(subject);
    const place = placeOf(subject, request.node);
    const { node } = place;
    if (request.device !== null)
      throw refusal(
        'USAGE',
        place,
        'is a directory, so mount the new disk there, and name no device',
      );
    const label = this.#newLabel(subject, mirror.id, place);
    const command: Command = { kind: 'mirror-replace', ...name, node, legId: label.leg, by };
    tryOut(state, [command]);
    const [target, source] = await Promise.all([
      this.#read(subject, place),
      this.#read(subject, otherPlace(subject, node)),
    ]);
    // The old directory may be current, and must not be given up for a leg that is lost.
    if (stateOfLeg(subject, source) !== 'current' || source.label?.mirror !== mirror.id)
      throw refusal(
        'REPLICA_WRONG_DIRECTORY',
        source,
        'is not the current leg, from which the new one would be copied',
      );
    if (target.label !== null && target.label.leg === legOf(mirror, node)?.id)
      throw refusal(
        'MIRROR_EXISTS',
        target,
        'is the present leg, which Holdfast brings up to date by itself',
      );
    // A leg that was replaced earlier still has a label of this mirror.
    const isFormerLeg = target.label?.mirror === mirror.id && !isEqual(target.label, source.label);
    checkUnused(subject, isFormerLeg ? { ...target, label: null } : target);
    checkDispensable(target, source);
    await this.#label(subject, label);
    await this.#cluster.order(command);
    return answerOf(subject, source.node);
  }

  async trust(subject: Subject, request: RequestOf<'trustLeg'>, by: string): Promise<TrustAnswer> {
    const { state, group, name } = subject;
    const place = placeOf(subject, request.node);
    const [own, peer] = await Promise.all([
      this.#read(subject, place),
      this.#read(subject, otherPlace(subject, place.node)).catch(unreadable),
    ]);
    const { cluster, mirror: id, node, leg: legId } = ownLabel(subject, own);
    if (own.holds !== 'primary' && own.holds !== 'standby')
      throw refusal('MIRROR_LEG_INCOMPLETE', own, `holds ${CONTENT[own.holds]}`);
    // While the group is stopped, an operator may have restored or upgraded this leg, and no node can tell.
    const isStopped = group.owner === null && standingOf(state, name, node).isStopped;
    const isRenamed = subject.mirror?.id !== id && stateOfLeg(subject, own) === 'current';
    if (peer !== null && stateOfLeg(subject, peer) === 'current' && !isStopped && !isRenamed)
      throw refusal(
        'MIRROR_TRUST_NEEDLESS',
        peer,
        `has all commits; to replace them with a restore or an upgrade, first run \`holdfast stop ${name.group}\``,
      );
    const found = peer?.label;
    const isPeerLeg =
      found?.cluster === cluster && found.mirror === id && found.node === peer?.node;
    const command: Command = {
      kind: 'mirror-trust',
      ...name,
      node,
      id,
      ...FORMAT,
      legId,
      peerLegId: isPeerLeg ? found.leg : null,
      mayBeIncomplete: request.incomplete,
      lineage: this.#cluster.randomId(),
      ...(own.generation && { generation: own.generation }),
      by,
    };
    tryOut(state, [command]);
    if (request.yes) await this.#cluster.order(command);
    return {
      ...answerOf(subject, node),
      was: stateOfLeg(subject, own),
      isOtherLegFound: isPeerLeg,
    };
  }

  #newLabel({ state }: Subject, mirror: string, { node }: Place): Label {
    return { cluster: state.clusterId ?? '', mirror, node, leg: this.#cluster.randomId() };
  }

  async #read({ state, name }: Subject, place: Place): Promise<Directory> {
    const { node } = place;
    if (memberOf(state, node) === null) throw new HoldfastError('UNKNOWN_NODE', { node });
    const { leg, problem } = await this.#cluster.ask(node, { kind: 'replica-leg', ...name });
    refuse(place, problem);
    return { ...place, ...assertDefined(leg, 'the leg of a reply without a problem') };
  }

  async #label(subject: Subject, label: Label): Promise<void> {
    const question = { kind: 'replica-label', ...subject.name, label } as const;
    refuse(placeOf(subject, label.node), (await this.#cluster.ask(label.node, question)).problem);
  }

  /** If both nodes see one directory, as over NFS, the second label has overwritten the first. */
  async #checkKeptLabel(subject: Subject, label: Label): Promise<void> {
    const directory = await this.#read(subject, placeOf(subject, label.node));
    if (!isEqual(directory.label, label))
      throw refusal(
        'REPLICA_WRONG_DIRECTORY',
        directory,
        'has lost its new label; each node needs a directory of its own',
      );
  }
}

/** The node with the database. Without a database, it is the first one, whose first start creates it. */
function chooseSource(
  found: readonly Directory[],
  { source }: Pick<RequestOf<'createMirror'>, 'source'>,
): Directory {
  const [primary, another] = found.filter(({ holds }) => holds === 'primary');
  if (primary !== undefined && another !== undefined)
    throw refusal(
      'REPLICA_DIRECTORY_HAS_DATA',
      primary,
      `holds a database, and so does ${another.node}; neither is a standby`,
    );
  if (primary !== undefined && primary.node !== (source ?? primary.node))
    throw refusal(
      'REPLICA_DIRECTORY_HAS_DATA',
      primary,
      `holds the database, so ${source} cannot be the source`,
    );
  if (primary !== undefined) return primary;
  const used = found.find(({ holds }) => holds !== 'nothing');
  if (used === undefined) return assertDefined(found[0], 'the directory of the preferred node');
  const advice = used.holds === 'standby' ? '; promote it if it has the newest data' : '';
  throw refusal(
    'REPLICA_DIRECTORY_HAS_DATA',
    used,
    `holds ${CONTENT[used.holds]}, and no node has a primary${advice}`,
  );
}

/** @throws {HoldfastError} if a server or a mirror uses the directory */
function checkUnused({ state }: Subject, directory: Directory): void {
  const key = directory.label && mirrorWithId(state, directory.label.mirror)?.key;
  if (key) throw refusal('MIRROR_DISK_IS_LEG', directory, `is a leg of ${key}`);
  if (directory.isRunning) throw refusal('REPLICA_SERVER_RUNS', directory, 'is in use');
}

/** @throws {HoldfastError} REPLICA_DIRECTORY_HAS_DATA unless a copy from `source` would destroy nothing */
function checkDispensable(target: Directory, source: Directory): void {
  const { holds, identifier } = target;
  if (holds === 'nothing' || holds === 'half-copy') return;
  if (holds === 'standby' && identifier === source.identifier) return;
  const content = holds === 'standby' ? 'a standby of another database' : CONTENT[holds];
  throw refusal('REPLICA_DIRECTORY_HAS_DATA', target, `holds ${content}`);
}

/** @throws {HoldfastError} REPLICA_WRONG_DIRECTORY */
function ownLabel(subject: Subject, directory: Directory): Label {
  const { label } = directory;
  const unlabelled =
    'has no label; to use its data, run `holdfast mirror delete`, and then `create`';
  const why = label === null ? unlabelled : whyForeign(subject, directory, label);
  if (label !== null && why === null) return label;
  throw refusal('REPLICA_WRONG_DIRECTORY', directory, `${why}`);
}

/** What the log knows about this directory, under whatever name, unless the data are older than that. */
function stateOfLeg({ state, name }: Subject, directory: Directory): TrustAnswer['was'] {
  const { label, node } = directory;
  const mirror = label && mirrorWithId(state, label.mirror)?.mirror;
  if (!mirror) return 'unknown';
  const named = { ...state, mirrors: { [mirrorKey(name)]: mirror } };
  const fault = faultOfLeg(directory, standingOf(named, name, node));
  if (fault === null) return legOf(mirror, node)?.state ?? 'unknown';
  return fault.code === 'MIRROR_LEG_ROLLED_BACK' ? 'rolled-back' : 'unknown';
}

function refusal(code: ProblemCode, place: Place, why: string): HoldfastError {
  return new HoldfastError(code, { detail: `${textOf(place)} ${why}` });
}

function answerOf({ name, devices }: Subject, source: NodeId): MirrorAnswer {
  const legs = Object.fromEntries(devices);
  return { resource: name.resource, source, dataBytes: 0, legs, isReplicated: true };
}
