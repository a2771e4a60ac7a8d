/** Read-only questions about volumes, and about the groups that use them. */

import type { NodeId } from '../lib/ids.ts';
import type { ProblemCode } from '../lib/problems.ts';
import { type GroupDefinition, isSharedDisk, type ResourceDefinition } from './definition.ts';
import { lookup, memberOf } from './queries.ts';
import type { ClusterState, GroupState, VolumeMember, VolumeState } from './state.ts';

export type Hindrance = { readonly code: ProblemCode; readonly why: string };

export function volumeOf(state: ClusterState, volume: string): VolumeState | null {
  return lookup(state.volumes ?? {}, volume);
}

export function allVolumes(state: ClusterState): readonly VolumeState[] {
  return Object.values(state.volumes ?? {});
}

export function membershipOf(volume: VolumeState | null, node: NodeId | null): VolumeMember | null {
  return volume?.members.find((member) => member.node === node) ?? null;
}

/** A volume of which the node is a member. */
export function volumeHeldBy(state: ClusterState, node: NodeId): VolumeState | null {
  return allVolumes(state).find((volume) => membershipOf(volume, node) !== null) ?? null;
}

/** The volumes that a group names in its resources of type `volume`. */
export function volumesUsedBy({
  resources,
}: Pick<GroupDefinition, 'resources'>): readonly string[] {
  return resources
    .filter(({ type }) => type === 'volume')
    .map(({ parameters }) => String(parameters['volume']));
}

/** For the agents of a group. Null: it uses no volume. */
export function volumeDirectoriesOf(
  state: ClusterState,
  group: Pick<GroupDefinition, 'resources'>,
) {
  const used = volumesUsedBy(group).flatMap((name) => volumeOf(state, name)?.definition ?? []);
  const pairs = used.map(({ volume, filesystem }) => [volume, filesystem.directory] as const);
  return used.length === 0 ? null : { volumeDirectories: Object.fromEntries(pairs) };
}

export function groupsOn(state: ClusterState, volume: string): readonly GroupState[] {
  return Object.values(state.groups).filter(({ definition }) =>
    volumesUsedBy(definition).includes(volume),
  );
}

/** No recovery and no unmount is under way, so a node may join or leave. */
export function isQuiet({ phase, members }: VolumeState): boolean {
  const isSettled = phase === 'unmounted' || phase === 'running';
  return isSettled && members.every(({ status }) => status === 'mounted');
}

/** Why an operator does not want the volume on this node. Null: it is wanted there. */
export function unwantedOn(
  state: ClusterState,
  volume: VolumeState,
  node: NodeId,
): Hindrance | null {
  const { nodes } = volume.definition;
  const member = memberOf(state, node);
  if (member === null || member.role === 'leaving')
    return { code: 'NODE_LEAVING', why: 'leaving the cluster' };
  if (nodes.length > 0 && !nodes.includes(node))
    return { code: 'NODE_NOT_ALLOWED', why: 'not among the `nodes` of the volume' };
  if (volume.mode === 'standby' || state.mode === 'standby')
    return { code: 'VOLUME_STANDBY', why: 'unmounted on purpose' };
  return member.mode === 'standby' ? { code: 'NODE_STANDBY', why: 'in standby' } : null;
}

/** A volume of the group that the node has not mounted, or is about to lose. Null: there is none. */
export function missingVolume(state: ClusterState, group: GroupState, node: NodeId): string | null {
  const isMissing = (name: string): boolean => {
    const volume = volumeOf(state, name);
    const member = membershipOf(volume, node);
    if (volume === null || member?.status !== 'mounted') return true;
    return (
      member.wantsToLeave || member.failure !== null || unwantedOn(state, volume, node) !== null
    );
  };
  return volumesUsedBy(group.definition).find(isMissing) ?? null;
}

/**
 * P2 on a volume: the memberships through which an owner of the group could still write. The end of a lease is not
 * enough, because a frozen application may run again. A later membership of that node began without the group.
 */
export function unfencedOwners(
  state: ClusterState,
  { definition, unfinished }: GroupState,
): readonly { readonly volume: string; readonly node: NodeId }[] {
  return volumesUsedBy(definition).flatMap((volume) => {
    const { members = [], gone = [] } = volumeOf(state, volume) ?? {};
    // No node can fence now, and none can get the group. The first joiner fences before it mounts.
    if (members.length === 0) return [];
    return [...members, ...gone.filter(({ isDead, isFenced }) => isDead && !isFenced)]
      .filter(({ node, epoch }) =>
        unfinished.some((ownership) => ownership.node === node && ownership.epoch > epoch),
      )
      .map(({ node }) => ({ volume, node }));
  });
}

/** The identity of a disk, and the devices that all nodes use for it. */
export function diskNames({
  type,
  parameters: { identity, device },
}: ResourceDefinition): string[] {
  return isSharedDisk({ type }) ? [identity ?? [], device ?? []].flat().map(String) : [];
}
