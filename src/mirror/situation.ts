/** What one node knows about one mirror at one moment: the committed state, and what its kernel shows. */
import {
  type Differences,
  isMirror,
  legDevices,
  legOf,
  type MirrorName,
  mirrorOf,
  peerOf,
} from '../cluster/mirror.ts';
import { groupOf } from '../cluster/queries.ts';
import type { ClusterState } from '../cluster/state.ts';
import type { Epoch, Millis, NodeId } from '../lib/ids.ts';
import { type Label, labelOf } from './label.ts';
import type { Facts } from './port.ts';

/** The committed state of a mirror, as one node sees it. */
export type Standing = Differences & {
  /** The disk of this node, and its label. Null: the definition or the log gives this node no leg. */
  readonly leg: { readonly device: string; readonly label: Label } | null;
  readonly legBytes: number;
  readonly peer: NodeId;
  readonly isCurrent: boolean;
  readonly isPeerCurrent: boolean;
  readonly pairing: number | null;
  readonly pairings: number;
  readonly owner: 'self' | 'other' | 'none';
  readonly epoch: Epoch;
  readonly isDisarmed: boolean;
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

/** Null: no operator has created the mirror. */
export function standingOf(state: ClusterState, name: MirrorName, node: NodeId): Standing | null {
  const mirror = mirrorOf(state, name);
  if (mirror === null) return null;
  const group = groupOf(state, name.group);
  const resource = group?.definition.resources.find((each) => each.name === name.resource);
  const device = resource && isMirror(resource) ? legDevices(resource).get(node) : undefined;
  const label = labelOf(state.clusterId ?? '', mirror, node);
  const peer = peerOf(mirror, node);
  const owner = group?.owner ?? null;
  return {
    leg: device === undefined || label === null ? null : { device, label },
    legBytes: mirror.legBytes,
    peer,
    isCurrent: legOf(mirror, node)?.state === 'current',
    isPeerCurrent: legOf(mirror, peer)?.state === 'current',
    pairing: mirror.pairing?.id ?? null,
    pairings: mirror.pairings,
    mark: mirror.mark,
    backlog: mirror.backlog,
    owner: owner === null ? 'none' : owner === node ? 'self' : 'other',
    epoch: group?.epoch ?? 0,
    isDisarmed: state.disarmed !== undefined,
  };
}

/** For a mirror that is in the kernel, and that the log does not know by that name. Its maps can only end. */
export function standingOfUnknown(legBytes: number, node: NodeId): Standing {
  return {
    leg: null,
    legBytes,
    peer: node,
    isCurrent: false,
    isPeerCurrent: false,
    pairing: null,
    pairings: 0,
    mark: null,
    backlog: null,
    owner: 'none',
    epoch: 0,
    isDisarmed: false,
  };
}
