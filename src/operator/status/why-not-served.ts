/**
 * Says why a group is not served; empty if it is served. The leader takes the reason from its last plan.
 * A follower applies the planner's rules to its own view.
 */
import { failureText } from '../../cluster/apply/edits.ts';
import { openEditOf } from '../../cluster/open-edit.ts';
import { extensionOf, inMaintenance, modeOf } from '../../cluster/queries.ts';
import type { GroupState } from '../../cluster/state.ts';
import { runDefinition, runsUpTo } from '../../cluster/up-to.ts';
import type { NodeContext } from '../../daemon/context.ts';
import { isAnyStopping } from '../../daemon/owner/resource-report.ts';
import type { OwnerWait, WaitTime } from '../../detector/heartbeat.ts';
import { type Stalled, stallOf } from '../../detector/reach.ts';
import { localGroup, type NodeView, nodeView, type View } from '../../detector/view.ts';
import type { GroupId, Millis } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { waitForRetry } from '../../planner/back-off.ts';
import { waitForNeededGroups } from '../../planner/constraints.ts';
import { noNode } from '../../planner/decision.ts';
import { waitForExtension } from '../../planner/extension.ts';
import { waitsForLease } from '../../planner/group-ages.ts';
import { backoffOf } from '../../planner/long-back-off.ts';
import { maintained } from '../../planner/maintenance.ts';
import { waitForLease } from '../../planner/no-lease.ts';
import { type Candidate, ranking } from '../../planner/placement.ts';
import type { Waiting } from '../../planner/planner.ts';
import { maxPreflightAgeMs } from '../../planner/planner-input.ts';
import { waitForBlock } from '../../planner/recovery.ts';
import { waitForStall } from '../../planner/stall.ts';
import type { GroupStatus } from '../api/operator.ts';

export type SeenGroups = {
  readonly driver: NodeContext;
  /** With this node in it (`withSelf`). */
  readonly view: View;
  readonly wallMs: Millis;
  /** Of the leader; empty on any other node. */
  readonly waiting: ReadonlyMap<GroupId, Waiting>;
  /** From `waitTimesOf`. */
  readonly waitTimes: ReadonlyMap<GroupId, WaitTime>;
};

/** The leader knows the times of its waits. A follower has them from the leader's last heartbeat. */
export function waitTimesOf(driver: NodeContext, view: View, now: Millis): readonly WaitTime[] {
  const { leader } = driver.raft;
  if (leader === driver.config.node) return driver.leader.waitTimes(now);
  const seen = leader === null ? null : nodeView(view, leader);
  if (seen?.state !== 'alive') return [];
  return (seen.waits ?? []).map((wait) => aged(wait, seen));
}

/** What the owner waits for in the current epoch. `own`: the waits of this node, by group. */
export function ownerWaitOf(
  view: View,
  own: ReadonlyMap<GroupId, OwnerWait>,
  { definition: { group }, owner, epoch }: GroupState,
): Omit<OwnerWait, 'group' | 'epoch'> | undefined {
  const seen = owner === null ? null : nodeView(view, owner);
  if (seen?.state !== 'alive') return undefined;
  const reported =
    owner === view.self ? own.get(group) : seen.ownerWaits?.find((wait) => wait.group === group);
  if (reported?.epoch !== epoch) return undefined;
  const { action, lastedMs, leftMs } = aged(reported, seen);
  return { ...(action && { action }), lastedMs, leftMs };
}

/** Adds the time since the heartbeat that has reported the wait. */
function aged<Wait extends WaitTime | OwnerWait>(wait: Wait, { silentMs }: NodeView): Wait {
  const agoMs = silentMs ?? 0;
  const leftMs = wait.leftMs === null ? null : Math.max(0, wait.leftMs - agoMs);
  return { ...wait, lastedMs: wait.lastedMs + agoMs, leftMs };
}

export function whyNotServed(seen: SeenGroups, group: GroupState): string {
  const isMaintained = inMaintenance(seen.driver.replica.state, group);
  if (isUpTo(seen, group)) return `it is in maintenance, and runs only up to ${group.upTo}`;
  if (
    isMaintained &&
    runsUpTo(group) === undefined &&
    ownersReport(seen.view, group)?.state === 'serving' &&
    ownersStall(seen.view, group) !== 'network'
  )
    return '';
  const extended = isServed(seen, group)
    ? null
    : waitForExtension(seen.driver.replica.state, group);
  const { phase, owner } = group;
  const report = ownersReport(seen.view, group);
  const blocked = owner !== null && report !== null ? waitForBlock(owner, report) : null;
  const waits = blocked ?? extended ?? seen.waiting.get(group.definition.group);
  if (waits !== undefined) return `${waits.code}: ${waits.why}`;
  const stalled = ownersStall(seen.view, group);
  if (stalled !== undefined && phase !== 'releasing') {
    const { code, why } = waitForStall(group, stalled, candidatesOf(seen, group));
    return `${code}: ${why}`;
  }
  if (owner !== null && report !== null && leaderWaitsWith(seen, group, 'OWNER_WITHOUT_LEASE')) {
    const others = candidatesOf(seen, group).filter(({ node }) => node !== owner);
    const { code, why } = waitForLease(owner, others);
    if (waitsForLease(report)) return `${code}: ${why}`;
  }
  const editFailure = openEditOf(group).failure;
  if (phase === 'serving' && !isMaintained) {
    if (isServed(seen, group)) return '';
    if (editFailure !== null) return `EDIT_FAILED: ${failureText(editFailure)}`;
    const more = `${progressOf(seen.view, group)}${lackOfHeir(seen, group)}`;
    const isAlive = owner !== null && nodeView(seen.view, owner)?.state === 'alive';
    if (isAlive && report?.state === 'starting') return `${owner} is restarting a resource${more}`;
    return `its owner, ${owner}, does not report that it serves${more}`;
  }
  if (phase === 'serving' && group.edit !== undefined)
    return 'its edit or the rollback waits for the end of its maintenance';
  if (phase === 'taking-over' && editFailure !== null)
    return `EDIT_FAILED: ${failureText(editFailure)}`;
  const failure = group.failures.at(-1);
  const last = failure === undefined ? '' : `; last failure on ${failure.node}: ${failure.code}`;
  if (phase === 'taking-over')
    return `${owner} is taking the group over${progressOf(seen.view, group)}${last}${lackOfHeir(seen, group)}`;
  if (phase === 'releasing')
    return `${owner} is ${group.releaseReason === 'move' ? 'handing the group over' : 'stopping the group'}`;
  return whyUnowned(seen, group) ?? `the leader is choosing a node for it${last}`;
}

/** Only the leader has the planner's answer. But any node can tell that a dead owner has no eligible successor. */
function lackOfHeir(seen: SeenGroups, group: GroupState): string {
  if (group.owner === null || nodeView(seen.view, group.owner)?.state !== 'dead') return '';
  const candidates = candidatesOf(seen, group);
  const decision = candidates[0]?.eligible ? null : noNode(group, candidates);
  return decision?.kind === 'wait' ? `; ${decision.code}: ${decision.why}` : '';
}

function leaderWaitsWith(seen: SeenGroups, group: GroupState, code: ProblemCode): boolean {
  return seen.waitTimes.get(group.definition.group)?.code === code;
}

function progressOf(view: View, group: GroupState): string {
  const { note, codes = [] } = ownersReport(view, group)?.resources ?? {};
  if (note === undefined) return '';
  const code = codes.find(({ at }) => at === note.at)?.code;
  const words = [runDefinition(group).resources[note.at]?.name, code, note.detail];
  return ` (${words.filter(Boolean).join(': ')})`;
}

function candidatesOf({ driver, view }: SeenGroups, group: GroupState): readonly Candidate[] {
  const { config, replica } = driver;
  const question = {
    state: replica.state,
    group,
    view,
    maxPreflightAgeMs: maxPreflightAgeMs(config),
  };
  return ranking({ ...question, first: null, last: null });
}

/** The planner's verdict on each member but the owner, best first. */
export function otherNodes(seen: SeenGroups, group: GroupState): GroupStatus['candidates'] {
  const held = waitForNeededGroups(seen.driver.replica.state, group);
  return candidatesOf(seen, group)
    .filter(({ node }) => node !== group.owner)
    .map((candidate) => {
      const { code, why } = candidate.eligible && held?.kind === 'wait' ? held : candidate;
      const { node, displaces } = candidate;
      return { node, code, why, ...(displaces && { displaces }) };
    });
}

/** Null: a node is about to get it. */
function whyUnowned(seen: SeenGroups, group: GroupState): string | null {
  const { state } = seen.driver.replica;
  if (modeOf(state, group) === 'standby') return 'GROUP_STANDBY: stopped on purpose';
  const candidates = candidatesOf(seen, group);
  const decision =
    waitForNeededGroups(state, group) ??
    (leaderWaitsWith(seen, group, 'RETRY_BACKS_OFF') ? waitForRetry(group) : null) ??
    (candidates[0]?.eligible ? backoffOf(group, candidates) : noNode(group, candidates));
  if (decision === null) return null;
  const told = inMaintenance(state, group) ? maintained(state, group, decision) : decision;
  return told.kind === 'wait' ? `${told.code}: ${told.why}` : null;
}

/** What the owner's heartbeat says about the current epoch. Null: nothing, or the owner is not alive. */
export function ownersReport(view: View, { definition, owner, epoch }: GroupState) {
  const seen = owner === null ? null : nodeView(view, owner);
  const report = seen?.state === 'alive' ? localGroup(seen, definition.group) : null;
  return report?.epoch === epoch ? report : null;
}

/** What the owner waits for in the current epoch. Undefined: nothing, or the owner is not alive. */
export function ownersStall(view: View, group: GroupState): Stalled | undefined {
  if (group.owner === null || ownersReport(view, group) === null) return undefined;
  return stallOf(view, group.definition.group, group.owner);
}

export function isServed(seen: SeenGroups, group: GroupState): boolean {
  if (ownersStall(seen.view, group) === 'network') return false;
  return runsUpTo(group) === undefined && isUp(seen, group);
}

/** The owner runs the part of the group that an operator has asked for. */
export function isUpTo(seen: SeenGroups, group: GroupState): boolean {
  const { upTo, phase } = group;
  return upTo !== undefined && upTo === runsUpTo(group) && phase === 'serving' && isUp(seen, group);
}

/** The owner's daemon has restarted, and is taking over the running resources from its predecessor. */
export function isAdopting(
  { view, driver }: Pick<SeenGroups, 'view' | 'driver'>,
  group: GroupState,
): boolean {
  const { state, resources } = ownersReport(view, group) ?? {};
  if (group.phase !== 'serving' || state !== 'starting' || isAnyStopping(resources)) return false;
  const isRestarting = extensionOf(driver.replica.state, group)?.purpose === 'restart';
  return isRestarting && !wasRepaired(driver, group);
}

function isUp({ view, driver, wallMs }: SeenGroups, group: GroupState): boolean {
  const { phase, owner } = group;
  const { state, resources } = ownersReport(view, group) ?? {};
  if (state === 'serving' || isAdopting({ view, driver }, group)) return true;
  if (state === 'starting' && hasJustResumed(driver, group, wallMs)) return true;
  // A restart in place keeps the committed phase, but its stop may take minutes, and its recovery hours.
  if (state === 'starting' && (resources?.note !== undefined || isAnyStopping(resources)))
    return false;
  if (state === 'starting' && (phase !== 'serving' || wasRepaired(driver, group))) return false;
  // The commit of `serving` may arrive before the heartbeat. And only this node may be cut off from the owner.
  const seen = owner === null ? null : nodeView(view, owner);
  const isHeardElsewhere = seen?.state !== 'alive' && seen?.heardByOthers === true;
  const isEarly = seen?.state === 'alive' && (state === undefined || state === 'starting');
  // A host that refuses connections is running, and so is the guardian that keeps the group.
  const isHostUp = seen?.proofOfDeath === true || seen?.isStarting === true;
  const isRestarting = isHostUp && extensionOf(driver.replica.state, group) !== null;
  return phase === 'serving' && (isEarly || isHeardElsewhere || isRestarting);
}

/** The owner's heartbeat with the same news follows a commit within this time. */
const LATE_HEARTBEAT_MS: Millis = 1_000;
const CHANGES_IN_PLACE = ['resumed', 'repair', 'ordered', 'defined'];

/** The log has the end of an ordered interruption, and nothing has interrupted the group since. */
function hasJustResumed({ replica }: NodeContext, group: GroupState, wallMs: Millis): boolean {
  if (group.phase !== 'serving') return false;
  const last = replica.state.history.findLast(
    (line) => line.group === group.definition.group && CHANGES_IN_PLACE.includes(line.event),
  );
  const isRecent = Math.abs(wallMs - (last?.atMs ?? Infinity)) < LATE_HEARTBEAT_MS;
  return isRecent && last?.epoch === group.epoch && last.interruption?.isPlanned === true;
}

/** After a repair, an edit or a restart of a resource, a report of a start is no late heartbeat from the takeover. */
function wasRepaired({ replica }: NodeContext, { epoch, edit, orders }: GroupState): boolean {
  if (edit !== undefined || orders !== undefined) return true;
  return replica.state.history.some((line) => line.event === 'repair' && line.epoch === epoch);
}
