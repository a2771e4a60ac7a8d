/**
 * Ranks the members for a group, best first, each with its reason. `judge` decides whether a node is eligible, and
 * `rankOf` orders the nodes. There is no score: each rule decides before the next, so `why` can name it.
 *
 * An eligible node must hear the leader, or the assignment would not arrive. It must also have verified recently
 * that it reaches the group's disks and holds none of its resources (src/fencing/README.md, "Outside a takeover").
 */

import { clashFor } from '../cluster/initiators.ts';
import { mirrorObjection } from '../cluster/mirror.ts';
import { allowsNode, policyOf } from '../cluster/policy.ts';
import { homeOf, inMaintenance, memberOf, membersInOrder } from '../cluster/queries.ts';
import type { ClusterState, GroupState, MemberState, TakeoverFailure } from '../cluster/state.ts';
import { missingVolume } from '../cluster/volume-queries.ts';
import { isInDoubt } from '../detector/reach.ts';
import {
  isHeardBy,
  localGroup,
  type NodeView,
  nodeView,
  preflightFor,
  type View,
} from '../detector/view.ts';
import { OWNER_RESTARTED } from '../lib/give-back.ts';
import type { GroupId, Millis, NodeId } from '../lib/ids.ts';
import { lasts } from '../lib/problems.ts';
import { followersOf, loadOf, objection } from './neighbours.ts';
import { maxPreflightAgeMs, type PlannerInput } from './planner-input.ts';
import { causeIn, lackForMove, lacksNeed } from './standby-lacks.ts';
import { groupsInTheWay } from './yielding.ts';

export type Candidate = {
  readonly node: NodeId;
  readonly eligible: boolean;
  /** Why not: a code of this program or of the resource that objects; null when eligible. */
  readonly code: string | null;
  /** In words, for `why GROUP`. */
  readonly why: string;
  /** Failures of this group here that are not forgotten. */
  readonly failures: number;
  readonly quarantined: boolean;
  /** The read replicas that must stop there first (`yielding.ts`). Missing: none. */
  readonly displaces?: readonly GroupId[];
};

export type PlacementQuestion = {
  readonly state: ClusterState;
  readonly view: View;
  readonly group: GroupState;
  /** A verification that is older counts for nothing. */
  readonly maxPreflightAgeMs: Millis;
  /** Taken before all others when eligible: asked for by an operator, or sticky. */
  readonly first?: NodeId | null;
  /** Comes after all others that have not failed more often. */
  readonly last?: NodeId | null;
  /** The group still serves, so a node that could serve only a part of its data is no choice. */
  readonly isPlanned?: boolean;
};

export const QUARANTINE = { losses: 3, windowMs: 600_000 } as const;

/** A node that died often as an owner ranks last. It stays eligible, since a doubtful node is better than none. */
export function isQuarantined(state: ClusterState, node: NodeId): boolean {
  return (memberOf(state, node)?.losses.length ?? 0) >= QUARANTINE.losses;
}

/** The ranking as the planner sees it. */
export function candidatesFor(
  input: PlannerInput,
  group: GroupState,
  wishes: Pick<PlacementQuestion, 'first' | 'last' | 'isPlanned'> = {},
): readonly Candidate[] {
  const { state, view } = input;
  return ranking({ state, view, group, maxPreflightAgeMs: maxPreflightAgeMs(input), ...wishes });
}

/** All members, eligible ones first. None for a group that maintenance keeps down (`homeOf`). */
export function ranking(question: PlacementQuestion): readonly Candidate[] {
  const { state, group } = question;
  if (inMaintenance(state, group) && homeOf(state, group) === null) return [];
  const judged = placementOrder(state, group).map((member) => judge(question, member));
  const isPlanned = question.isPlanned && group.phase === 'serving';
  const candidates = isPlanned ? withoutLacking(question, judged) : judged;
  return sortedBy(candidates, (candidate, place) => rankOf(question, candidate, place));
}

/** Orders the members by the `preferred` list, then by fewest groups, then by number. */
export function placementOrder(state: ClusterState, group: GroupState): readonly MemberState[] {
  const { group: name } = group.definition;
  return sortedBy(membersInOrder(state), ({ member: { node } }) => [
    preference(group, node),
    loadOf(state, node, name),
  ]);
}

/** 0 is best. Nodes that are not listed are equal. */
export function preference({ definition: { preferred } }: GroupState, node: NodeId): number {
  const index = preferred.indexOf(node);
  return index < 0 ? preferred.length : index;
}

/** One line for all nodes, for `status`. */
export function explain(candidates: readonly Candidate[]): string {
  return candidates.map(({ node, why }) => `${node}: ${why}`).join('; ');
}

/** Why an operator keeps the group from this member. Null: none does. */
export function exclusion(
  state: ClusterState,
  group: GroupState,
  { member: { node }, mode, role }: MemberState,
): { readonly code: string; readonly why: string } | null {
  if (!allowsNode(policyOf(group.definition), node))
    return { code: 'NODE_NOT_ALLOWED', why: 'excluded by `only` or `never`' };
  if (role === 'leaving') return { code: 'NODE_LEAVING', why: 'leaving the cluster' };
  if (mode === 'standby') return { code: 'NODE_STANDBY', why: 'in standby' };
  if (mode === 'maintenance' && !(inMaintenance(state, group) && node === homeOf(state, group)))
    return { code: 'IN_MAINTENANCE', why: 'in maintenance' };
  return null;
}

function judge(question: PlacementQuestion, member: MemberState): Candidate {
  const { node } = member.member;
  const faults = question.group.failures.filter(
    (failure) => failure.node === node && failure.code !== OWNER_RESTARTED,
  );
  const failures = faults.length;
  const quarantined = isQuarantined(question.state, node);
  const verdict = (code: string | null, why: string): Candidate => ({
    node,
    failures,
    quarantined,
    eligible: code === null,
    code,
    why,
  });
  const { state, group } = question;
  const excluded = exclusion(state, group, member);
  if (excluded !== null) return verdict(excluded.code, excluded.why);
  const seen = nodeView(question.view, node);
  if (seen?.state !== 'alive')
    return verdict('NODE_DEAD', seen === null ? 'never seen' : 'not heard');
  if (!isHeardBy(question.view, seen)) {
    return verdict('DOES_NOT_HEAR_LEADER', `gets no heartbeat from ${question.view.self}`);
  }
  const clash = clashFor(question.state, question.group, node);
  if (clash !== null) return verdict('INITIATOR_CLASH', clash);
  const missing = missingVolume(state, group, node);
  if (missing !== null) return verdict('VOLUME_NOT_MOUNTED', `has not mounted volume ${missing}`);
  const stale = mirrorObjection(state, group.definition, node);
  if (stale !== null) return verdict(stale.code, stale.why);
  const ineligible = ineligibility(question, seen);
  if (ineligible !== null) return verdict(ineligible.code, ineligible.why);
  const against = objection(question.state, question.group, node);
  const mayDisplace = against !== null && !question.isPlanned;
  const displaces = (mayDisplace ? groupsInTheWay(state, group, node) : []).map(
    ({ definition }) => definition.group,
  );
  if (against !== null && displaces.length === 0) return verdict(against.code, against.why);
  const lasting = lastingFailure(question.group, node);
  if (lasting !== null) return verdict('GIVEN_UP', `failed with ${lasting.code}`);
  const last = faults.at(-1);
  const warning = warningAbout(question.view, group, node);
  const buts = [
    ...(displaces.length === 0 ? [] : [`${displaces.join(', ')} must stop there first`]),
    ...(warning === null
      ? []
      : [`warns of ${causeIn(preflightFor(seen, group.definition.group), warning)}`]),
    ...(last === undefined ? [] : [`failed ${times(failures)} with ${last.code}`]),
    ...(quarantined ? ['is in quarantine: it died several times lately'] : []),
  ];
  const why = buts.length === 0 ? 'eligible' : `eligible, but ${buts.join(', and ')}`;
  return displaces.length === 0 ? verdict(null, why) : { ...verdict(null, why), displaces };
}

/**
 * Bars the nodes that lack something with which the owner serves. During an upgrade of the packages, the last owner
 * must be able to leave for a node with newer files.
 */
function withoutLacking(
  { state, view, group }: PlacementQuestion,
  candidates: readonly Candidate[],
): readonly Candidate[] {
  const lacks = candidates.map(({ node }) => lackForMove(state, view, group, node));
  const hasEqual = candidates.some(
    ({ node, eligible }, at) => eligible && node !== group.owner && lacks[at] === null,
  );
  return candidates.map((candidate, at) => {
    const lack = lacks[at] ?? null;
    const isBarred =
      candidate.eligible && lack !== null && (hasEqual || lack.code !== 'FILES_NEWER');
    return isBarred ? { ...candidate, eligible: false, ...lack } : candidate;
  });
}

/**
 * A failure that only an operator can repair. It excludes the node until the group is served elsewhere, redefined
 * or cleaned up.
 */
export function lastingFailure(
  { failures, servedEpoch }: GroupState,
  node: NodeId,
): TakeoverFailure | null {
  const lasting = failures.find((failure) => {
    return failure.node === node && failure.epoch > servedEpoch && lasts(failure.code);
  });
  return lasting ?? null;
}

/**
 * Why the service will probably not work on an eligible node; null: no reason is known. A warning may be wrong, and all
 * nodes may have it. So it only ranks the node behind its equals.
 */
export function warningAbout(view: View, group: GroupState, node: NodeId): string | null {
  const name = group.definition.group;
  const told = preflightFor(nodeView(view, node), name);
  if (told?.eligible !== true) return null;
  if (isInDoubt(view, name, node)) return 'CLIENT_NETWORK_SILENT';
  const owners = group.owner === null ? null : localGroup(nodeView(view, group.owner), name);
  const areKnown = told.accounts !== undefined && owners?.accounts !== undefined;
  return told.code ?? (areKnown && told.accounts !== owners.accounts ? 'USER_DIFFERS' : null);
}

function times(failures: number): string {
  return failures === 1 ? 'once,' : `${failures} times, last`;
}

function ineligibility(
  { group, maxPreflightAgeMs }: PlacementQuestion,
  seen: NodeView,
): { readonly code: string; readonly why: string } | null {
  const told = preflightFor(seen, group.definition.group);
  if (told === null)
    return { code: 'PREFLIGHT_UNKNOWN', why: 'has not reported whether it is eligible' };
  if (!told.eligible)
    return {
      code: told.code ?? 'NODE_NOT_ELIGIBLE',
      why: causeIn(told, told.code ?? 'not eligible'),
    };
  return told.ageMs <= maxPreflightAgeMs
    ? null
    : { code: 'PREFLIGHT_STALE', why: `last verified ${Math.round(told.ageMs)} ms ago` };
}

/** Smaller is better, compared from left to right. */
function rankOf(
  question: PlacementQuestion,
  candidate: Candidate,
  place: number,
): readonly number[] {
  return [
    candidate.eligible ? 0 : 1,
    candidate.node === question.first && !candidate.displaces ? 0 : 1,
    candidate.quarantined ? 1 : 0,
    isSecondChoice(question, candidate.node) ? 1 : 0,
    candidate.failures,
    followersLeftBehind(question, candidate.node),
    candidate.node === question.last ? 1 : 0,
    candidate.displaces?.length ?? 0,
    warningAbout(question.view, question.group, candidate.node) === null ? 0 : 1,
    place,
  ];
}

/**
 * A node that lacks a need of the data, or whose files differ, comes after all others, but only until those have
 * failed since the last start. Otherwise it would never get its turn.
 */
function isSecondChoice({ view, group }: PlacementQuestion, node: NodeId): boolean {
  if (lacksNeed(view, group, node)) return true;
  const hasFailed = group.failures.some(
    (failure) => failure.node === node && failure.epoch >= group.servedEpoch,
  );
  return hasFailed && Object.keys(view.nodes).some((other) => lacksNeed(view, group, other));
}

/** Groups that must be beside this one, and could not be there. */
function followersLeftBehind({ state, view, group }: PlacementQuestion, node: NodeId): number {
  const seen = nodeView(view, node);
  return followersOf(state, group.definition.group).filter((follower) => {
    const isEligible = preflightFor(seen, follower.definition.group)?.eligible === true;
    return follower.owner !== node && (!isEligible || lacksNeed(view, follower, node));
  }).length;
}

function compare(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((value, i) => value !== b[i]);
  return at < 0 ? 0 : (a[at] ?? 0) - (b[at] ?? 0);
}

/** Computes each rank once, because `status` and the planner sort the members for every group. */
function sortedBy<T>(all: readonly T[], rank: (item: T, place: number) => readonly number[]): T[] {
  const ranked = all.map((item, place) => ({ item, rank: rank(item, place) }));
  return ranked.sort((a, b) => compare(a.rank, b.rank)).map(({ item }) => item);
}
