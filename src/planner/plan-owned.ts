/** Rules for a group that has an owner: keep it, take it away, or move it off a node that must not have it. */

import type { Reason } from '../cluster/command.ts';
import { formerDefinitions } from '../cluster/edit.ts';
import { inMaintenance, memberOf, modeOf } from '../cluster/queries.ts';
import type { GroupState } from '../cluster/state.ts';
import { localGroup, nodeView } from '../detector/view.ts';
import type { GroupId, NodeId } from '../lib/ids.ts';
import { endOf, preferredLocation, waitForNeededGroups } from './constraints.ts';
import { assign, type Decision, noNode, nothing, release, waiting } from './decision.ts';
import { goElsewhere } from './failback.ts';
import { dependentsOf, prerequisitesOf } from './neighbours.ts';
import { planWithoutLease } from './no-lease.ts';
import { candidatesFor, isQuarantined } from './placement.ts';
import { ageOf, type PlannerInput } from './planner-input.ts';
import { judgeOwner, type OwnerVerdict } from './recovery.ts';
import { planStalled } from './stall.ts';
import { stopBudgetMs } from './stop-budget.ts';
import { whyRestartIsUnsafe } from './unsafe-restart.ts';
import { barringVolume } from './volumes.ts';

type Gone = Extract<OwnerVerdict, { readonly kind: 'gone' }>;

/** `taking-over | serving`: the owner keeps the group, unless it is gone or the group must move. */
export function planOwned(input: PlannerInput, group: GroupState, owner: NodeId): Decision {
  const verdict = judgeOwner(input, group, owner);
  const { stall } = ageOf(input, group.definition.group);
  const mayMove = input.appliedOwnTerm && !inMaintenance(input.state, group);
  if (verdict.kind === 'wait') {
    // An owner that a third node connects to the leader never loses its lease.
    const seen = nodeView(input.view, owner);
    const decision =
      mayMove &&
      seen?.state === 'dead' &&
      seen.heardByOthers &&
      stall &&
      planStalled(input, group, stall);
    return decision && decision.kind === 'propose' ? decision : verdict;
  }
  if (verdict.kind === 'gone') return failOver(input, group, owner, verdict);
  if (stateAt(input, group, owner) === 'stopping') {
    const why = `${owner} is stopping the group, because its daemon ends or a resource has failed`;
    return endStalledStop(input, group, owner) ?? waiting('OWNER_STOPPING', why);
  }
  const decision = mayMove ? moveOff(input, group, owner) : nothing;
  if (decision.kind === 'propose') return decision;
  const withoutLease = planWithoutLease(input, group, owner);
  if (withoutLease?.kind === 'propose' || stall === undefined || !mayMove)
    return withoutLease ?? decision;
  return planStalled(input, group, stall);
}

/**
 * `releasing`: the group waits until the owner has stopped or is gone. An owner that exceeds its stop budget counts
 * as gone: the leader stops renewing its lease, and the next owner fences its disks. A blocked group stays.
 */
export function planReleasing(input: PlannerInput, group: GroupState, owner: NodeId): Decision {
  const verdict = judgeOwner(input, group, owner);
  if (verdict.kind === 'gone') return failOver(input, group, owner, verdict);
  if (verdict.kind === 'wait' && verdict.code === 'STOP_BLOCKED') return verdict;
  const isFlushing = verdict.kind === 'fine' && stateAt(input, group, owner) === 'serving';
  const why = isFlushing
    ? `${owner} still serves the group, and flushes its data before the stop`
    : `${owner} has not stopped the group yet`;
  if (verdict.kind === 'wait') return waiting('OWNER_STOPPING', why, verdict.untilMs);
  const { now, self: observer, leaderSinceMs, timeouts } = input;
  const askedMs = Math.max(ageOf(input, group.definition.group).changedMs, leaderSinceMs);
  const dueMs = [group.definition, ...formerDefinitions(group)].reduce(
    (sumMs, definition) => sumMs + stopBudgetMs(definition, timeouts.leaseMs ?? 0),
    askedMs,
  );
  if (now < dueMs)
    return endStalledStop(input, group, owner) ?? waiting('OWNER_STOPPING', why, dueMs);
  const late = `${owner} should have stopped the group ${Math.round(now - dueMs)} ms ago, by force`;
  const detail = `${late}; its lease is not renewed, its disks are fenced`;
  const evidence = { kind: 'reported', observer, perInterconnectMs: {}, detail } as const;
  const decision = failOver(input, group, owner, { kind: 'gone', evidence, silentMs: null });
  return decision.kind === 'propose' ? decision : waiting('OWNER_STOP_OVERDUE', late);
}

/** No stop can end without its storage. So a stall moves a stopping group as soon as it would move a serving one. */
function endStalledStop(input: PlannerInput, group: GroupState, owner: NodeId): Decision | null {
  const { stall } = ageOf(input, group.definition.group);
  const decision = stall && planStalled(input, group, stall);
  if (decision?.kind !== 'propose' || decision.command.kind !== 'assign') return null;
  const { evidence } = decision.command;
  return failOver(input, group, owner, { kind: 'gone', evidence, silentMs: null });
}

function stateAt({ view }: PlannerInput, group: GroupState, owner: NodeId): string | null {
  const local = localGroup(nodeView(view, owner), group.definition.group);
  return local?.epoch === group.epoch ? local.state : null;
}

/**
 * The target of a release ranks first, then the location preference, then a restarted owner that had served. Any
 * other owner ranks last.
 */
function failOver(input: PlannerInput, group: GroupState, owner: NodeId, verdict: Gone): Decision {
  if (modeOf(input.state, group) === 'standby') {
    const why = `stopped on purpose; ${owner} did not report a stop`;
    return endOf(input, group, why) ?? waiting('GROUP_STANDBY', why);
  }
  if (group.pending !== null)
    return endOrWait(input, group, `the definition changes; ${owner} did not report a stop`);
  const held = waitForNeededGroups(input.state, group);
  if (held !== null) return held;
  const failed = verdict.evidence.kind === 'reported' && stateAt(input, group, owner) === 'failed';
  const sticky = group.phase === 'serving' && !failed && !isQuarantined(input.state, owner);
  const candidates = candidatesFor(input, group, {
    first: group.releaseTo ?? preferredLocation(group) ?? (sticky ? owner : null),
    last: sticky ? null : owner,
  });
  const best = candidates[0];
  if (best === undefined || !best.eligible)
    return endOfLeaver(input, group, owner) ?? noNode(group, candidates);
  const { node } = best;
  const { evidence, silentMs } = verdict;
  const reason = node === owner ? 'restart' : reasonFor(group, verdict);
  return assign(input, group, { node, reason, evidence, silentMs });
}

/** A group that only its lost owner can run would otherwise keep that member from ever being replaced. */
function endOfLeaver(input: PlannerInput, group: GroupState, owner: NodeId): Decision | null {
  if (memberOf(input.state, owner)?.role !== 'leaving') return null;
  return endOrWait(input, group, `${owner} leaves the cluster, and did not report a stop`);
}

/** Ends the ownership without a successor, as soon as the owner's lease has run out. */
function endOrWait(input: PlannerInput, group: GroupState, why: string): Decision {
  const untilMs = input.now + input.ledger.remainderMs(group, input.now);
  return endOf(input, group, why) ?? waiting('OWNER_STOPPING', why, untilMs);
}

/** A living owner that was asked to go, and does not run the group, has in effect been moved. */
function reasonFor(group: GroupState, { evidence }: Gone): Reason {
  return group.phase === 'releasing' && evidence.kind === 'reported'
    ? group.releaseReason
    : 'failover';
}

/** Releases a group that must stop or move. Groups that start after it go first, if they must go too. */
function moveOff(input: PlannerInput, group: GroupState, owner: NodeId): Decision {
  const decision = wantedOff(input, group, owner);
  if (decision.kind !== 'propose' || decision.command.kind !== 'release') return decision;
  const { group: name } = group.definition;
  const first = dependentsOf(input.state, name).find((dependent) => {
    if (dependent.owner !== owner) return false;
    if (dependent.phase === 'releasing') return true;
    return wantedOff(input, dependent, dependent.owner).kind === 'propose';
  });
  if (first === undefined) {
    const flushAhead = releasedLater(input, group, owner);
    if (flushAhead.length === 0) return decision;
    return { ...decision, command: { ...decision.command, flushAhead } };
  }
  const why = `${first.definition.group} depends on it and must stop first`;
  return waiting('WAITS_FOR_GROUP', why);
}

/** The groups on this owner that must go too, and wait only for the stop of groups that start after them. */
function releasedLater(input: PlannerInput, group: GroupState, owner: NodeId): GroupId[] {
  const { state } = input;
  return prerequisitesOf(state, group)
    .filter((other) => other.owner === owner && other.phase === 'serving')
    .filter((other) => !inMaintenance(state, other))
    .filter((other) => wantedOff(input, other, owner).kind === 'propose')
    .map(({ definition }) => definition.group);
}

function wantedOff(input: PlannerInput, group: GroupState, owner: NodeId): Decision {
  if (modeOf(input.state, group) === 'standby') {
    // When the group is set online again, its next assignment is a fresh start.
    const own = group.mode === 'standby' ? 'a stop of the group' : 'standby of its volume';
    const by = input.state.mode === 'standby' ? 'standby of the cluster' : own;
    return release(group, null, 'boot', by);
  }
  if (group.pending !== null) {
    return release(group, null, 'restart', `${group.pending.by}, for a new definition`);
  }
  if (group.upTo !== group.epochUpTo) {
    const by =
      group.upTo === undefined ? 'the end of maintenance' : `maintenance up to ${group.upTo}`;
    return release(group, null, 'restart', by);
  }
  const decision = wantedElsewhere(input, group, owner);
  const unsafe = decision.kind === 'propose' ? whyRestartIsUnsafe(input.state, group) : null;
  return unsafe === null ? decision : waiting('RESTART_UNSAFE', unsafe);
}

function wantedElsewhere(input: PlannerInput, group: GroupState, owner: NodeId): Decision {
  const member = memberOf(input.state, owner);
  const leaves = member?.role === 'leaving';
  const barring = barringVolume(input.state, group, owner);
  if (member?.mode !== 'standby' && !leaves && barring === undefined)
    return goElsewhere(input, group, owner);
  const candidates = candidatesFor(input, group, { last: owner, isPlanned: true });
  const best = candidates[0];
  if (best === undefined || !best.eligible) return noNode(group, candidates);
  if (barring !== undefined)
    return release(group, best.node, 'move', `the \`nodes\` of volume ${barring}`);
  return release(group, best.node, 'move', `${leaves ? 'leave' : 'standby'} of ${owner}`);
}
