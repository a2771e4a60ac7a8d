/**
 * Answers the question that every planned stop asks: would the group start again? A service may run on with a
 * tablespace on a local disk, or with a syntax error in its settings. A group may run on while one that it starts after
 * is stopped. A container may run on with data that would stay behind on its node.
 *
 * The answer comes from committed state, so it outlives a restart of the daemon, a lapse of the lease and a change of
 * the leader. It holds back a new definition, a move, a restart, a standby of the node, a reboot and a failback alike.
 * It never holds back a failover, because an owner that is lost or stalled serves no client.
 */
import { failureText } from '../cluster/apply/edits.ts';
import { bareTimeoutOfRestart } from '../cluster/bare-timeouts.ts';
import { unsafeRestartIn } from '../cluster/data-past.ts';
import { openEditOf } from '../cluster/open-edit.ts';
import { policyOf } from '../cluster/policy.ts';
import { groupOf, modeOf } from '../cluster/queries.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import { containersOf, strandedDataOf } from '../cluster/stranded-data.ts';
import type { GroupId } from '../lib/ids.ts';
import { followersOf } from './neighbours.ts';

/** How a stop differs from that of the whole group for a start with the same definition. */
export type StopPlan = {
  /** The command may be the remedy for these faults of the group, or does not meet them. */
  readonly except?: readonly Fault[];
  /** The groups that it will start after. Default: those of its present definition. */
  readonly after?: readonly GroupId[];
};

export type Fault = 'containers' | 'data' | 'edit' | 'order' | 'timeouts';

/** Why the group must not stop, or null. Groups that run `with` it count too, since they would have to follow. */
export function whyRestartIsUnsafe(
  state: ClusterState,
  group: GroupState,
  { except = [], after }: StopPlan = {},
): string | null {
  return firstAmongTied(state, group, (member) => {
    const needed = (member === group && after) || policyOf(member.definition).after;
    return (
      (except.includes('containers') ? null : faultOfContainers(member)) ??
      (except.includes('data') ? null : faultOfData(member)) ??
      (except.includes('edit') ? null : faultOfEdit(member)) ??
      (except.includes('timeouts') ? null : bareTimeoutOfRestart(state, member)) ??
      (except.includes('order') ? null : faultOfOrder(state, member, needed))
    );
  });
}

function faultOfOrder(
  state: ClusterState,
  group: GroupState,
  after: readonly GroupId[],
): string | null {
  for (const name of after) {
    const hindrance = whyNotComing(state, groupOf(state, name));
    if (hindrance !== null)
      return `${group.definition.group} starts after ${name}, which ${hindrance}`;
  }
  return null;
}

/** Null: the group is served, or on its way. A group that follows it must not wait for the end of that move. */
function whyNotComing(state: ClusterState, needed: GroupState | null): string | null {
  if (needed === null) return 'is not defined';
  if (modeOf(state, needed) === 'standby') return 'is stopped';
  if (needed.upTo !== undefined) return 'is in maintenance';
  if (needed.phase === 'serving') return null;
  const hasFailed = needed.failures.some(({ epoch }) => epoch > needed.servedEpoch);
  return hasFailed || (needed.owner ?? needed.releaseTo) === null ? 'is not served' : null;
}

function faultOfData(group: GroupState): string | null {
  for (const { resource, expected } of group.serviceData ?? []) {
    const reason = unsafeRestartIn(group, expected);
    if (reason !== null)
      return `${resource} of ${group.definition.group} would not survive a restart: ${reason}`;
  }
  return null;
}

/** `stopping`: the resources that would stop or restart. Default: all. */
export function faultOfContainers(group: GroupState, stopping?: readonly string[]): string | null {
  if (group.phase !== 'serving') return null;
  for (const { name } of containersOf(group.definition)) {
    const reason = strandedDataOf(group, name);
    if (reason !== null && (stopping?.includes(name) ?? true))
      return `${name} of ${group.definition.group} would not survive a restart: ${reason}`;
  }
  return null;
}

function faultOfEdit(group: GroupState): string | null {
  const failure = openEditOf(group).lastingFailure;
  if (failure === null) return null;
  const name = group.definition.group;
  const remedy = `correct it, or run \`holdfast apply --rollback ${name}\``;
  return `the new definition of ${name} fails for ${failureText(failure)}; ${remedy}`;
}

function firstAmongTied(
  state: ClusterState,
  group: GroupState,
  faultOf: (member: GroupState) => string | null,
): string | null {
  // A set visits what is added to it during the loop.
  const tied = new Set([group]);
  for (const member of tied) {
    if (member.phase !== 'serving' || member.owner !== group.owner) continue;
    const fault = faultOf(member);
    if (fault !== null) return fault;
    for (const follower of followersOf(state, member.definition.group)) tied.add(follower);
  }
  return null;
}
