/** What one node knows about one mirror at one moment: the committed state, and what its kernel shows. */
import type { ResourceDefinition } from '../cluster/definition.ts';
import { encryptsMirror } from '../cluster/encryption.ts';
import {
  type Differences,
  hasDisk,
  isMirror,
  leastAgeOf,
  legDevices,
  legOf,
  type MirrorName,
  mirrorOf,
  mirrorSettings,
  peerOf,
} from '../cluster/mirror.ts';
import type { LeastAge } from '../cluster/mirror-generation.ts';
import { groupOf } from '../cluster/queries.ts';
import type { ClusterState } from '../cluster/state.ts';
import type { Epoch, Interconnect, Millis, NodeId } from '../lib/ids.ts';
import { type Label, labelOf } from './label.ts';
import type { Facts } from './port.ts';

/** The committed state of a mirror, as one node sees it. */
export type Standing = Differences &
  LeastAge & {
    /** The disk of this node, and its label. Null: the definition or the log gives this node no leg. */
    readonly leg: { readonly device: string; readonly label: Label } | null;
    /** The `legBytes` that an operator has asked for. */
    readonly growsTo: number | null;
    readonly peer: NodeId;
    readonly hasPeerDisk: boolean;
    readonly isCurrent: boolean;
    readonly isPeerCurrent: boolean;
    /** The log calls the leg current, but knows that it has been an old image. */
    readonly isRolledBack: boolean;
    /** The leg holds usable data of an earlier moment, so nothing may write to it yet. */
    readonly isStale: boolean;
    readonly isPeerStale: boolean;
    readonly pairing: number | null;
    readonly pairings: number;
    readonly owner: 'self' | 'other' | 'none';
    readonly epoch: Epoch;
    readonly isDisarmed: boolean;
    /** The one that the operator prefers for the link. */
    readonly interconnect: Interconnect | null;
    readonly beforeCopy: readonly string[] | null;
    /** Whether the next link must be encrypted, and whether that of `pairing` is. */
    readonly encrypts: boolean;
    readonly isPairingEncrypted: boolean;
  };

export type Situation = {
  /** It must be at least as new as anything that an earlier daemon on this machine has seen. */
  readonly standing: Standing;
  readonly facts: Facts;
  /** `dark`: its kernel does not answer. `silent`: its daemon and this one do not hear each other. */
  readonly peer: 'heard' | 'silent' | 'dark';
  /**
   * `start`: the group waits for the mirror on this node. `restart`: the daemon is about to make way for the next one.
   * `end`: the daemon ends, and no other one follows.
   */
  readonly demand: 'start' | 'restart' | 'end' | 'none';
  /** The group waits for this mirror, or for what lies on it. It moves if that lasts. */
  readonly stallsGroup: boolean;
  readonly detectionMs: Millis;
  readonly now: Millis;
};

const NO_SETTINGS = { interconnect: null, beforeCopy: null, encrypts: true } as const;

/** Null: no operator has created the mirror. */
export function standingOf(state: ClusterState, name: MirrorName, node: NodeId): Standing | null {
  const mirror = mirrorOf(state, name);
  if (mirror === null || mirror.isReplicated) return null;
  const group = groupOf(state, name.group);
  const resource = group?.definition.resources.find(
    (each) => each.name === name.resource && isMirror(each),
  );
  const device = resource && legDevices(resource).get(node);
  const label = labelOf(state.clusterId ?? '', mirror, node);
  const peer = peerOf(mirror, node);
  const owner = group?.owner ?? null;
  return {
    leg: device === undefined || label === null ? null : { device, label },
    growsTo: mirror.growsTo ?? null,
    peer,
    hasPeerDisk: hasDisk(mirror, peer),
    isCurrent: legOf(mirror, node)?.state === 'current',
    isPeerCurrent: legOf(mirror, peer)?.state === 'current',
    isRolledBack: legOf(mirror, node)?.isRolledBack === true,
    isStale: legOf(mirror, node)?.state === 'stale',
    isPeerStale: legOf(mirror, peer)?.state === 'stale',
    pairing: mirror.pairing?.id ?? null,
    pairings: mirror.pairings,
    ...leastAgeOf(mirror),
    backlog: mirror.backlog,
    owner: owner === null ? 'none' : owner === node ? 'self' : 'other',
    epoch: group?.epoch ?? 0,
    isDisarmed: state.disarmed !== undefined,
    isPairingEncrypted: mirror.pairing?.isEncrypted === true,
    ...(resource === undefined ? NO_SETTINGS : settingsOf(state, resource)),
  };
}

function settingsOf(state: ClusterState, resource: ResourceDefinition) {
  const { interconnect, beforeCopy } = mirrorSettings(resource);
  return { interconnect, beforeCopy, encrypts: encryptsMirror(state, resource) };
}

/** For a mirror that is in the kernel, and that the log does not know by that name. Its maps can only end. */
export function standingOfUnknown(node: NodeId): Standing {
  return {
    leg: null,
    growsTo: null,
    peer: node,
    hasPeerDisk: false,
    isCurrent: false,
    isPeerCurrent: false,
    isRolledBack: false,
    isStale: false,
    isPeerStale: false,
    pairing: null,
    pairings: 0,
    lineage: '',
    generation: null,
    mark: null,
    backlog: null,
    owner: 'none',
    epoch: 0,
    isDisarmed: false,
    isPairingEncrypted: false,
    ...NO_SETTINGS,
  };
}
