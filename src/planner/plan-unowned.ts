/** Rules for a group without an owner: at boot, after a release, after a failure, or after its owner stopped. */

import type { Evidence, Reason } from '../cluster/command.ts';
import { mirrorObjection } from '../cluster/mirror.ts';
import { allowsNode, policyOf } from '../cluster/policy.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import { nodeView, preflightFor } from '../detector/view.ts';
import { OWNER_RESTARTED, STOPPED_GRACEFULLY } from '../lib/give-back.ts';
import type { Millis, NodeId } from '../lib/ids.ts';
import { failoversSpent, preferredLocation, waitForNeededGroups } from './constraints.ts';
import { assign, type Decision, noNode, waiting } from './decision.ts';
import { nextTry } from './long-back-off.ts';
import {
  type Candidate,
  candidatesFor,
  explain,
  isQuarantined,
  placementOrder,
} from './placement.ts';
import { ageOf, type PlannerInput, toAppearMs, unheardGraceMs } from './planner-input.ts';
import { waitForMount } from './volumes.ts';

export function planUnowned(input: PlannerInput, group: GroupState): Decision {
  const { state } = input;
  const held = failoversSpent(input, group) ?? waitForNeededGroups(state, group);
  if (held !== null) return held;
  const back = comesBack(state, group) ? group.previousOwner : null;
  const first = group.releaseTo ?? preferredLocation(group) ?? back;
  const last = back !== null || group.releaseReason === 'boot' ? null : group.previousOwner;
  const candidates = candidatesFor(input, group, { first, last });
  const best = candidates[0];
  const graceMs = bootGraceMs(input, group, best);
  if (graceMs !== null) {
    const isAnyAway = candidates.some(({ code }) => code === 'NODE_DEAD');
    const what = isAnyAway ? 'nodes to connect' : 'the nodes to check that they can run it';
    return waiting('BOOT_GRACE', `waiting for ${what}: ${explain(candidates)}`, graceMs);
  }
  const mounting = waitForMount(input, group, candidates);
  if (mounting !== null) return mounting;
  const returnsMs = first === back ? returnGraceMs(input, group, candidates) : null;
  if (returnsMs !== null) {
    const why = `to go back to ${back}, which has not checked its eligibility yet: ${explain(candidates)}`;
    return waiting('PREFLIGHT_UNKNOWN', why, returnsMs);
  }
  if (best === undefined || !best.eligible) return noNode(group, candidates);
  const next = nextTry(input, group, best, candidates);
  if ('kind' in next) return next;
  const { node } = next;
  const reason = reasonFor(group, node);
  return assign(input, group, { node, reason, evidence: evidence(input, group), silentMs: null });
}

/**
 * Until when a first start waits for a better node; null: no longer. The wait ends when the best node is eligible or
 * all nodes have reported. A new leader waits for every member; later, a new group waits only for live nodes.
 */
function bootGraceMs(
  input: PlannerInput,
  group: GroupState,
  best: Candidate | undefined,
): Millis | null {
  if (group.releaseReason !== 'boot') return null;
  const { state, view, timeouts, now, leaderSinceMs } = input;
  const name = group.definition.group;
  const everybodyMs = leaderSinceMs + unheardGraceMs(timeouts);
  const { changedMs } = ageOf(input, name);
  const isNew = group.epoch === 0 && changedMs >= everybodyMs;
  const untilMs = isNew ? changedMs + toAppearMs(input) : everybodyMs;
  if (now >= untilMs) return null;
  const policy = policyOf(group.definition);
  const wanted = placementOrder(state, group).filter(
    ({ member }) =>
      allowsNode(policy, member.node) &&
      mirrorObjection(state, group.definition, member.node) === null,
  );
  if (best?.eligible && !best.displaces && best.node === wanted[0]?.member.node) return null;
  const spoken = wanted.every(({ member, mode, role }) => {
    const seen = nodeView(view, member.node);
    if (mode !== 'online' || role === 'leaving') return true;
    return (isNew && seen?.state !== 'alive') || preflightFor(seen, name) !== null;
  });
  return spoken ? null : untilMs;
}

/**
 * Until when a redefined group waits for its previous owner; null: no longer. That node has just stopped the group,
 * so it reports its eligibility later than the others.
 */
function returnGraceMs(
  input: PlannerInput,
  group: GroupState,
  candidates: readonly Candidate[],
): Millis | null {
  if (group.releaseReason !== 'restart') return null;
  const owner = candidates.find(({ node }) => node === group.previousOwner);
  if (owner?.code !== 'PREFLIGHT_UNKNOWN') return null;
  const untilMs = ageOf(input, group.definition.group).changedMs + toAppearMs(input);
  return input.now < untilMs ? untilMs : null;
}

/** A group returns to its previous owner after a new definition or a restart of the daemon. */
function comesBack(state: ClusterState, group: GroupState): boolean {
  const { previousOwner, releaseReason, failures } = group;
  if (previousOwner === null || isQuarantined(state, previousOwner)) return false;
  if (releaseReason === 'restart') return true;
  const last = failures.at(-1);
  if (last?.epoch !== group.epoch || last.code !== OWNER_RESTARTED) return false;
  // A restart does not make up for the node's earlier failures.
  return !failures.some(({ node, code }) => node === previousOwner && code !== OWNER_RESTARTED);
}

function reasonFor(group: GroupState, node: NodeId): Reason {
  const { previousOwner, releaseReason } = group;
  if (releaseReason !== 'failover' && releaseReason !== 'restart') return releaseReason;
  return node === previousOwner ? 'restart' : 'failover';
}

function evidence({ self }: PlannerInput, group: GroupState): Evidence {
  const { epoch, releaseReason } = group;
  const last = group.failures.at(-1);
  const seen = { observer: self, perInterconnectMs: {} };
  if (last?.epoch === epoch)
    return { kind: 'reported', ...seen, detail: `${last.node}: ${last.code}` };
  if (releaseReason === 'boot') return { kind: 'boot', ...seen, detail: 'the group was not owned' };
  const down = !group.unfinished.some((ownership) => ownership.epoch === epoch);
  if (down && releaseReason === 'failover' && group.leftClean === true)
    return { kind: 'reported', ...seen, detail: `${group.previousOwner} ${STOPPED_GRACEFULLY}` };
  const fate = down ? 'has stopped the group' : 'is gone, and did not report a stop';
  const isOrdered = releaseReason === 'move' || (releaseReason === 'restart' && down);
  const kind = isOrdered ? 'operator' : 'reported';
  return { kind, ...seen, detail: `${group.previousOwner} ${fate}` };
}
