/**
 * The leader decides here what happens next to each volume. The first rule that applies gives one command:
 *
 * 1. Remove a member that has died, failed or left. This never waits for a recovery.
 * 2. Start a generation that is stopped and fenced, once the leases of the dead are over.
 * 3. Begin a recovery again that does not end.
 * 4. While no volume is changing, let one node leave or join.
 *
 * An expulsion costs the node its mount for minutes, or a reset. So the leader waits longer than for a group's owner.
 */

import { apply } from '../cluster/apply/apply.ts';
import { awaitedBeforeStart } from '../cluster/apply/volume-generation.ts';
import type { Command, CommandOf, Evidence } from '../cluster/command.ts';
import { groupOf, membersInOrder } from '../cluster/queries.ts';
import type { VolumeMember, VolumeState } from '../cluster/state.ts';
import { soonMs } from '../cluster/timing.ts';
import {
  allVolumes,
  groupsOn,
  isQuiet,
  unfencedOwners,
  unwantedOn,
} from '../cluster/volume-queries.ts';
import { type NodeView, nodeView } from '../detector/view.ts';
import type { LeaseLedger } from '../lease/lease-ledger.ts';
import { durationText } from '../lib/duration.ts';
import type { Millis, NodeId } from '../lib/ids.ts';
import { STORAGE_PAUSE_MS } from '../lib/storage-pause.ts';
import type { Proposal } from '../planner/bootstrap.ts';
import { detection } from '../planner/decision.ts';
import type { Waiting } from '../planner/planner.ts';
import { type PlannerInput, unheardGraceMs } from '../planner/planner-input.ts';
import { evidenceAbout } from '../planner/recovery.ts';
import { objectionToJoin } from './eligibility.ts';
import { unreadyJoiner } from './member-run.ts';

/** A host that refuses connections has lost only its daemon, and its kernel still answers the other members. */
const DAEMON_TIMEOUT_MS: Millis = 30_000;
/** The suspended mount of a group's last owner probably keeps a lock that the next owner needs. */
const OWNER_TIMEOUT_MS: Millis = 5_000;
export const REPORT_LIMIT_MS: Millis = 15_000;
export const UNMOUNT_LIMIT_MS: Millis = 60_000;
/** A member's turn to unmount ends after this time, at the latest. */
export const TURN_LIMIT_MS: Millis = 2 * UNMOUNT_LIMIT_MS;
/** A member may wait this long for its disk while another member reaches it. */
const SLOW_DISK_LIMIT_MS: Millis = 30_000;
/** Doubles with each retry, because a large journal takes its time. */
const RECOVERY_LIMIT_MS: Millis = 5_000;
/** About this long before the end of a silent member's lease, the others begin to stop and to fence. */
const STOP_AND_FENCE_MS: Millis = 20;
const MOST_RETRIES = 3;
/** The nodes do not all come back from an outage of the network at the same moment. */
const LEAST_RETURN_GRACE_MS: Millis = 3_000;
/** A living owner proves within this many preflight checks that its group is down. */
const PROOF_INTERVALS = 3;

export type VolumePlanInput = Omit<
  PlannerInput,
  'ledger' | 'ages' | 'clusterId' | `bootstrap${string}`
> & {
  readonly ledger: Pick<LeaseLedger, 'shortWaitOfMs' | 'longestLeaseMs'>;
  /** From the plan for the groups. */
  readonly waiting: readonly Waiting[];
  /** From the last plan of this term. */
  readonly since: VolumePlan['since'];
};

export type VolumePlan = {
  readonly proposals: readonly Proposal[];
  /** When the leader first saw each condition that it is waiting out. */
  readonly since: ReadonlyMap<string, Millis>;
  readonly nextLookMs: Millis;
};

/** The input, and what one plan notes for the next. */
type Planning = VolumePlanInput & {
  readonly next: { readonly since: Map<string, Millis>; nextLookMs: Millis };
};
type Cause = Pick<CommandOf<'begin-generation'>, 'node' | 'evidence' | 'timings'>;

export function planVolumes(input: VolumePlanInput): VolumePlan {
  const planning: Planning = { ...input, next: { since: new Map(), nextLookMs: Infinity } };
  const volumes = allVolumes(input.state);
  const keyOf = ({ definition }: VolumeState): string => `volume:${definition.volume}`;
  const propose = (volume: VolumeState, commands: readonly Command[]): Proposal[] => {
    const key = keyOf(volume);
    const command = commands.find((candidate) => apply(input.state, 0, candidate).outcome.ok);
    return command === undefined || input.inFlight.has(key) ? [] : [{ key, command }];
  };
  const urgent = volumes.flatMap((volume) =>
    propose(volume, [...removals(planning, volume), ...progress(planning, volume)]),
  );
  // A kernel mounts one file system at a time, so two joins could wait for each other.
  const isSteady =
    input.appliedOwnTerm &&
    urgent.length === 0 &&
    volumes.every((volume) => isQuiet(volume) && !input.inFlight.has(keyOf(volume)));
  const proposals = isSteady
    ? volumes.flatMap((volume) => propose(volume, changes(input, volume))).slice(0, 1)
    : urgent;
  return { proposals, ...planning.next };
}

function removals(planning: Planning, volume: VolumeState): readonly Command[] {
  return volume.members.flatMap((member) => {
    const seen = nodeView(planning.view, member.node);
    const fault = faultOf(planning, volume, member);
    const cause =
      fault === null
        ? seen && deathOf(planning, volume, member, seen)
        : reported(planning, member.node, fault);
    return cause === null ? [] : [begin(volume, 'remove', cause)];
  });
}

/** Why a member must go although it may be alive. */
function faultOf(
  planning: Planning,
  volume: VolumeState,
  { node, epoch, status, failure }: VolumeMember,
): string | null {
  if (status === 'left') return 'it has unmounted';
  if (failure !== null) return `${failure.detail} (${failure.code})`;
  if (status === 'leaving' && hasLasted(planning, `leaving ${epoch}`, TURN_LIMIT_MS))
    return 'it did not unmount';
  if (status === 'joining' && volume.members.length > 1 && volume.gone.some(({ isDead }) => isDead))
    return 'a member died during its join';
  if (
    isSlowAlone(planning, volume, node) &&
    hasLasted(planning, `slow ${epoch}`, SLOW_DISK_LIMIT_MS)
  )
    return `it has not reached the disk for ${durationText(SLOW_DISK_LIMIT_MS)} (DISK_SLOW)`;
  const blocked = awaitingFenceOf(planning, node);
  const { timeouts, ledger } = planning;
  const limitMs = PROOF_INTERVALS * timeouts.preflightIntervalMs + ledger.longestLeaseMs;
  if (blocked === undefined || !hasLasted(planning, `unproven ${epoch}`, limitMs)) return null;
  return `it has not proven that group ${blocked.group} is down`;
}

/** An expulsion helps only if another member reaches the disk. A member in the `stopping` phase does not check it. */
function isSlowAlone({ view }: Planning, { phase, members }: VolumeState, node: NodeId): boolean {
  const isSlow = ({ warning }: VolumeMember) => warning?.code === 'DISK_SLOW';
  const reachesDisk = (member: VolumeMember) =>
    member.status === 'mounted' &&
    !isSlow(member) &&
    nodeView(view, member.node)?.state === 'alive';
  const self = members.filter((member) => member.node === node);
  return phase !== 'stopping' && self.some(isSlow) && members.some(reachesDisk);
}

/** A group that gets no next owner while this node can write. */
function awaitingFenceOf({ state, waiting }: Planning, node: NodeId): Waiting | undefined {
  return waiting.find(({ code, group: name }) => {
    const group = code === 'VOLUME_NOT_FENCED' ? groupOf(state, name) : null;
    return group !== null && unfencedOwners(state, group).some((owner) => owner.node === node);
  });
}

function deathOf(
  planning: Planning,
  { definition }: VolumeState,
  member: VolumeMember,
  seen: NodeView,
): Cause | null {
  if (seen.state !== 'dead') return null;
  const { now, leaderSinceMs, ledger, timeouts } = planning;
  const dead = (kind: Evidence['kind'], detail: string): Cause => ({
    node: member.node,
    evidence: evidenceAbout(planning, seen, kind, detail),
    timings: seen.silentMs === null ? [] : detection(planning, seen.silentMs, now),
  });
  if (seen.proofOfDeath || seen.isStarting === true) {
    const limitMs = timeoutFor(planning, definition.volume, member, seen);
    const isOver = hasLasted(planning, `away ${member.epoch}`, limitMs);
    return isOver ? dead('proof-of-death', 'its daemon has ended, and no new one has come') : null;
  }
  // Without a leader for this long, every mount is suspended already.
  const followsOutage = leaderSinceMs - (now - (seen.silentMs ?? Infinity)) > ledger.longestLeaseMs;
  const graceMs = Math.max(LEAST_RETURN_GRACE_MS, unheardGraceMs(timeouts));
  if (followsOutage && !hasCome(planning, leaderSinceMs + graceMs)) return null;
  // An earlier expulsion would only keep all lock managers stopped until the end of this lease.
  const leaseEndMs = now + ledger.shortWaitOfMs(definition.volume, [member], now);
  // A group of this member needs a little more: its next owner is assigned after the fence, and must prepare its start.
  const isAwaited = awaitingFenceOf(planning, member.node) !== undefined;
  const aheadMs = STOP_AND_FENCE_MS + (isAwaited ? soonMs(timeouts) : 0);
  if (!hasCome(planning, leaseEndMs - (seen.heardByOthers && !seen.isDark ? 0 : aheadMs)))
    return null;
  return dead('silence', 'no heartbeat on any network');
}

/** How long the leader waits for the next daemon of a member. */
function timeoutFor(
  { state }: Planning,
  volume: string,
  { node, status }: VolumeMember,
  { isStarting }: NodeView,
): Millis {
  if (status !== 'mounted') return 0;
  const hasLostGroup = groupsOn(state, volume).some(
    ({ previousOwner, reason }) => previousOwner === node && reason === 'failover',
  );
  return hasLostGroup && isStarting !== true ? OWNER_TIMEOUT_MS : DAEMON_TIMEOUT_MS;
}

function progress(planning: Planning, volume: VolumeState): readonly Command[] {
  const { phase, members, retries, generation, definition } = volume;
  const stalled = members.find(({ step }) => step === 'stalled');
  if (stalled !== undefined)
    return [
      begin(volume, 'retry', reported(planning, stalled.node, `${stalled.node} has a new daemon`)),
    ];
  if (phase === 'stopping') return whileStopping(planning, volume);
  const late = members.findLast(({ step }) => step !== 'recovered');
  const limitMs = RECOVERY_LIMIT_MS * 2 ** Math.min(retries, MOST_RETRIES);
  if (
    late === undefined ||
    !hasLasted(planning, `recovering ${definition.volume} ${generation}`, limitMs)
  )
    return [];
  const cause = reported(
    planning,
    late.node,
    `${late.node} did not recover within ${durationText(limitMs)}`,
  );
  const retry = begin(volume, 'retry', cause);
  return retries < MOST_RETRIES ? [retry] : [begin(volume, 'remove', cause), retry];
}

function whileStopping(planning: Planning, volume: VolumeState): readonly Command[] {
  const { now, ledger } = planning;
  const { definition, generation, gone } = volume;
  const joiner = unreadyJoiner(volume);
  const awaited = joiner === undefined ? awaitedBeforeStart(volume) : [joiner];
  if (awaited.length > 0) {
    return awaited.flatMap(({ node, epoch, step }) => {
      // A member that has stopped is awaited only for its fence, which needs the disk.
      const fenceMs = step === 'stopped' ? STORAGE_PAUSE_MS : 0;
      const limitMs = REPORT_LIMIT_MS + (joiner ? definition.disk.startTimeoutMs : fenceMs);
      if (!hasLasted(planning, `awaited ${epoch} ${generation}`, limitMs)) return [];
      const detail = `it did not report within ${durationText(limitMs)}`;
      return [begin(volume, 'remove', reported(planning, node, detail))];
    });
  }
  // The fence stops the writes of the dead. Only the end of their leases stops their reads from the cache.
  const readers = gone.filter(({ isSuspended }) => !isSuspended);
  if (!hasCome(planning, now + ledger.shortWaitOfMs(definition.volume, readers, now))) return [];
  return [{ kind: 'start-generation', ...guardOf(volume) }];
}

/** Each change stops all members, so it waits for a member whose daemon is away. */
function changes(input: VolumePlanInput, volume: VolumeState): readonly Command[] {
  const { state, view } = input;
  if (volume.members.some(({ node }) => nodeView(view, node)?.state !== 'alive')) return [];
  const leaves = volume.members
    .filter(({ node, wantsToLeave }) => wantsToLeave || unwantedOn(state, volume, node) !== null)
    .filter(({ warning }) => warning?.code !== 'VOLUME_BUSY')
    .map(({ node }) => ({ kind: 'order-unmount', ...guardOf(volume), node }) as const);
  const joins = membersInOrder(state)
    .filter(({ member }) => objectionToJoin(input, volume, member.node) === null)
    .map(({ member }) =>
      begin(volume, 'join', reported(input, member.node, 'it can mount the volume')),
    );
  return [...leaves, ...joins];
}

function begin(
  volume: VolumeState,
  change: CommandOf<'begin-generation'>['change'],
  cause: Cause,
): Command {
  return { kind: 'begin-generation', ...guardOf(volume), change, ...cause };
}

function guardOf({ definition, generation }: VolumeState) {
  return { volume: definition.volume, expectedGeneration: generation };
}

function reported({ self }: VolumePlanInput, node: NodeId, detail: string): Cause {
  return {
    node,
    evidence: { kind: 'reported', observer: self, perInterconnectMs: {}, detail },
    timings: [],
  };
}

/** Whether each plan for this long has asked about this condition. */
function hasLasted(planning: Planning, condition: string, limitMs: Millis): boolean {
  const sinceMs = planning.since.get(condition) ?? planning.now;
  planning.next.since.set(condition, sinceMs);
  return hasCome(planning, sinceMs + limitMs);
}

/** If the time has not come, the leader plans again then. */
function hasCome({ now, next }: Planning, atMs: Millis): boolean {
  if (now < atMs) next.nextLookMs = Math.min(next.nextLookMs, atMs);
  return now >= atMs;
}
