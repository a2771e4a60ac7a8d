/** The volumes in the answer to `holdfast status`: where each is mounted, and what keeps the other nodes out. */

import { lookup, membersInOrder } from '../../cluster/queries.ts';
import type { ClusterState, VolumeMember, VolumeState } from '../../cluster/state.ts';
import { allVolumes, membershipOf, unwantedOn } from '../../cluster/volume-queries.ts';
import { nodeView, type View } from '../../detector/view.ts';
import type { NodeId } from '../../lib/ids.ts';
import { whyNotMember } from '../../volume/eligibility.ts';
import { unreadyJoiner } from '../../volume/member-run.ts';
import type { MountStatus, VolumeStatus } from '../api/operator.ts';

type Facts = { readonly state: ClusterState; readonly view: View; readonly noQuorum: string };

const MEMBER_STATES: Readonly<Record<VolumeMember['status'], MountStatus['state']>> = {
  joining: 'joining',
  mounting: 'joining',
  mounted: 'mounted',
  leaving: 'leaving',
  left: 'leaving',
};

/** Undefined: the cluster has no volume. */
export function volumeStatuses(facts: Facts): readonly VolumeStatus[] | undefined {
  const all = allVolumes(facts.state).map((volume) => {
    const { definition, mode, phase, generation, retries } = volume;
    const { filesystem, interconnect, onExpulsion } = definition;
    const trouble = facts.noQuorum || whyNotServed(facts, volume);
    return {
      volume: definition.volume,
      directory: filesystem.directory,
      interconnect,
      onExpulsion,
      mode,
      phase,
      generation,
      retries,
      served: trouble === '',
      why: trouble || awaited(volume),
      nodes: membersInOrder(facts.state).map(({ member }) =>
        mountStatus(facts, volume, member.node),
      ),
    };
  });
  return all.length > 0 ? all : undefined;
}

/** The short stop for a join or a leave is no outage. */
function whyNotServed({ state, view }: Facts, volume: VolumeState): string {
  const { members, gone, retries, mode } = volume;
  if (!members.some(({ status }) => status === 'mounted')) {
    const isMeant = mode === 'standby' || state.mode === 'standby';
    return isMeant ? 'it is in standby' : awaited(volume) || 'no node has mounted it';
  }
  if (retries > 0 || gone.some((former) => former.isDead)) return awaited(volume);
  const silent = members.filter(({ node }) => isSilent(view, node));
  return silent.length > 0
    ? `writers may wait for the locks of ${namesOf(silent)}, which is silent`
    : '';
}

function awaited(volume: VolumeState): string {
  const { phase, members, fencer } = volume;
  const late = members.filter(({ step }) => step !== 'recovered');
  if (phase === 'recovering')
    return `waiting for ${namesOf(late)} to rebuild the locks and replay the journals`;
  if (phase !== 'stopping') return '';
  const joiner = unreadyJoiner(volume);
  if (joiner !== undefined) return `waiting for ${joiner.node} to register at the disk`;
  const running = members.filter(({ step }) => step !== 'stopped');
  if (running.length > 0) return `waiting for ${namesOf(running)} to stop granting locks`;
  return fencer === null
    ? 'waiting for the leases of former members to end'
    : `waiting for ${fencer} to fence the disk`;
}

function mountStatus({ state, view }: Facts, volume: VolumeState, node: NodeId): MountStatus {
  const wanted = unwantedOn(state, volume, node) === null;
  const member = membershipOf(volume, node);
  if (member !== null) {
    const { code = null, detail: why = '' } = member.failure ?? member.warning ?? {};
    return { node, state: MEMBER_STATES[member.status], epoch: member.epoch, wanted, code, why };
  }
  const { code = null, why = '' } = whyNotMember({ state, view }, volume, node) ?? {};
  const offer = lookup(volume.offers, node);
  // An expulsion writes an offer with incarnation 0. The node replaces it when its old mount is gone.
  const isExpelled =
    code === 'VOLUME_LEFT_OVER' ||
    code === 'VOLUME_NEEDS_RESET' ||
    (offer?.incarnation === 0 && code === offer.code && hadMounted(state, volume, node));
  return { node, state: isExpelled ? 'expelled' : 'unmounted', epoch: null, wanted, code, why };
}

/** A node whose join has failed has nothing to unmount. */
function hadMounted({ history }: ClusterState, { definition }: VolumeState, node: NodeId): boolean {
  const own = history.filter((line) => line.volume === definition.volume);
  const last = (event: string) =>
    own.findLastIndex((line) => line.event === event && line.node === node);
  const joined = last('volume-joined');
  return (
    joined < 0 ||
    own.slice(joined, last('volume-expelled')).some(({ event }) => event === 'volume-running')
  );
}

/** A host that has lost only its daemon still answers for its locks. */
function isSilent(view: View, node: NodeId): boolean {
  const seen = nodeView(view, node);
  return seen?.state === 'dead' && !seen.proofOfDeath && !seen.isStarting && !seen.heardByOthers;
}

const namesOf = (members: readonly VolumeMember[]) => members.map(({ node }) => node).join(', ');
