/** What one node knows about one replicated database at one moment: the committed state, and what its server shows. */
import {
  isReplicated,
  legDevices,
  legOf,
  lineageOf,
  type MirrorName,
  mirrorOf,
  mirrorSettings,
  peerOf,
} from '../cluster/mirror.ts';
import { type Generation, whyRolledBack } from '../cluster/mirror-generation.ts';
import { groupOf, modeOf } from '../cluster/queries.ts';
import type { ClusterState } from '../cluster/state.ts';
import { isEqual } from '../lib/equal.ts';
import type { Epoch, Interconnect, Millis, NodeId } from '../lib/ids.ts';
import type { ProblemCode } from '../lib/problems.ts';
import type { Label, LegReading } from './exchange.ts';
import type { Server } from './port.ts';

export type Problem = { readonly code: ProblemCode; readonly detail: string };

/** The committed state, as one node sees it. */
export type Standing = {
  /** The directory of this node, and its label. Null: the definition or the log gives this node no leg. */
  readonly leg: { readonly device: string; readonly label: Label } | null;
  readonly peer: NodeId;
  readonly isCurrent: boolean;
  readonly isPeerCurrent: boolean;
  /** The leg holds usable data of an earlier moment, so nothing may write to it yet. */
  readonly isStale: boolean;
  readonly isPeerStale: boolean;
  /** The log calls the leg current, but knows that it has been an old image. */
  readonly isRolledBack: boolean;
  readonly pairing: number | null;
  /** The interconnect of `pairing`. */
  readonly over: Interconnect | null;
  readonly pairings: number;
  /** The last pairing that has made both legs current. */
  readonly mark: number | null;
  readonly lineage: string;
  readonly generation: Generation | null;
  readonly owner: 'self' | 'other' | 'none';
  readonly epoch: Epoch;
  /** An operator has stopped the group, and may want to work on its files. */
  readonly isStopped: boolean;
  readonly isDisarmed: boolean;
  /** The one that the operator prefers for the stream. */
  readonly interconnect: Interconnect | null;
  readonly beforeCopy: readonly string[] | null;
};

export type Situation = {
  /** It must be at least as new as anything that an earlier daemon on this machine has seen. */
  readonly standing: Standing;
  readonly server: Server;
  /**
   * `dark`: its kernel does not answer. `silent`: its daemon and this one do not hear each other.
   * `rerouted`: they do, but not on the interconnect of the pairing.
   */
  readonly peer: 'heard' | 'rerouted' | 'silent' | 'dark';
  /** `restart`: the daemon is about to make way for the next one. `end`: it ends, and no other one follows. */
  readonly demand: 'restart' | 'end' | 'none';
  /** The group's resources start, run or stop on this node, so the server is theirs. */
  readonly isGroupHere: boolean;
  readonly detectionMs: Millis;
  readonly now: Millis;
};

const NO_SETTINGS = { interconnect: null, beforeCopy: null } as const;

/** Without a record of its kind, the node has no leg. */
export function standingOf(state: ClusterState, name: MirrorName, node: NodeId): Standing {
  const found = mirrorOf(state, name);
  const mirror = found?.isReplicated ? found : null;
  const group = groupOf(state, name.group);
  const resource = group?.definition.resources.find(
    (each) => each.name === name.resource && isReplicated(each),
  );
  const device = resource && legDevices(resource).get(node);
  const peer = mirror === null ? node : peerOf(mirror, node);
  const [own, other] = [node, peer].map((each) => mirror && legOf(mirror, each));
  const label =
    mirror && own ? { cluster: state.clusterId ?? '', mirror: mirror.id, node, leg: own.id } : null;
  const owner = group?.owner ?? null;
  const { interconnect, beforeCopy } = resource ? mirrorSettings(resource) : NO_SETTINGS;
  return {
    leg: device === undefined || label === null ? null : { device, label },
    peer,
    isCurrent: own?.state === 'current',
    isPeerCurrent: other?.state === 'current',
    isStale: own?.state === 'stale',
    isPeerStale: other?.state === 'stale',
    isRolledBack: own?.isRolledBack === true,
    pairing: mirror?.pairing?.id ?? null,
    over: mirror?.pairing?.over ?? null,
    pairings: mirror?.pairings ?? 0,
    mark: mirror?.mark ?? null,
    lineage: mirror === null ? '' : lineageOf(mirror),
    generation: mirror?.generation ?? null,
    owner: owner === null ? 'none' : owner === node ? 'self' : 'other',
    epoch: group?.epoch ?? 0,
    isStopped: group === null || (owner === null && modeOf(state, group) === 'standby'),
    isDisarmed: state.disarmed !== undefined,
    interconnect,
    beforeCopy,
  };
}

/**
 * Why the leg must neither serve nor be overwritten. Null: nothing is wrong.
 *
 * @param standing from before the reading, because a generation is written first and committed afterwards
 */
export function faultOfLeg(reading: LegReading, standing: Standing): Problem | null {
  const { leg, lineage, generation } = standing;
  if (leg === null) return { code: 'MIRROR_NO_LEG', detail: 'this node has no leg' };
  if (!isEqual(reading.label, leg.label)) {
    const why = reading.label === null ? 'has no label' : 'has the label of another leg';
    return { code: 'REPLICA_WRONG_DIRECTORY', detail: `${leg.device} ${why}` };
  }
  if (!standing.isCurrent) return null;
  const older = standing.isRolledBack
    ? 'has been an old image'
    : whyRolledBack({ ...reading, era: null }, { lineage, generation, mark: null });
  return older === null
    ? null
    : { code: 'MIRROR_LEG_ROLLED_BACK', detail: `${leg.device} ${older}` };
}
