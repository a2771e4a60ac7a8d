/**
 * Predicts what the cluster would do. It runs the planner on a copy and assumes that every takeover succeeds.
 *
 * A thousand groups take a second or more. So the asking process computes this, and never a daemon.
 */

import { apply } from '../../cluster/apply/apply.ts';
import type { Command } from '../../cluster/command.ts';
import { groupOf, membersInOrder } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { allVolumes } from '../../cluster/volume-queries.ts';
import type { View } from '../../detector/view.ts';
import type { GroupId, Millis, NodeId } from '../../lib/ids.ts';
import { mapValues } from '../../lib/map.ts';
import { failure, type Result, success } from '../../lib/result.ts';
import { GroupAges, type GroupAgesAt } from '../../planner/group-ages.ts';
import { canMove, type MoveRefused } from '../../planner/move.ts';
import { candidatesFor, warningAbout } from '../../planner/placement.ts';
import { type PlannerOutput, plan, type Waiting } from '../../planner/planner.ts';
import {
  maxPreflightAgeMs,
  type PlannerInput,
  type PlannerTimeouts,
} from '../../planner/planner-input.ts';
import { SERVERS_WITH_WITNESS } from '../../planner/voters/plan-witness.ts';
import { reasonText } from '../explain/entry.ts';
import { outdateLegs } from './replicas.ts';
import { type BadScenario, causeText, parseScenario, type Supposed, suppose } from './scenarios.ts';
import { summaryOf } from './summary.ts';
import { volumeCommands, volumeStep, withMembersObeying } from './volumes.ts';

/** Everything that the answer depends on; plain data, so that it can be kept and asked later. */
export type ClusterSnapshot = {
  /** Its history may be left out. */
  readonly state: ClusterState;
  readonly view: View;
  /** Counts only if the state has a witness. */
  readonly isWitnessWell?: boolean;
  readonly timeouts: PlannerTimeouts;
  /** Wall clock, milliseconds since 1970; null: unknown. */
  readonly wallMs: Millis | null;
};

export type Step = {
  readonly group: GroupId | null;
  /** A sentence. */
  readonly what: string;
  readonly why: string;
  /** Each node with the reason for and against it. */
  readonly nodes: readonly { readonly node: NodeId; readonly why: string }[];
};

export type WhatIf = {
  /** One line: what the clients would experience. */
  readonly summary: string;
  readonly steps: readonly Step[];
  readonly waiting: readonly Omit<Waiting, 'untilMs'>[];
  /** Where each group would be in the end; null: nowhere. */
  readonly owners: Readonly<Record<GroupId, NodeId | null>>;
  /** The members of each volume in the end. Missing: no volume, or no majority. */
  readonly mounts?: Readonly<Record<string, readonly NodeId[]>>;
  /** In words: no majority would be left, so nothing would be served. Empty: there would be one. */
  readonly noQuorum: string;
};

/** And more where there are many groups: a node is given them in batches (`pace.ts`). */
const ROUNDS = 60;
/** As if everything had been as it is for an hour, and each round took a minute. */
const BEGAN_MS = 0;
const NOW_MS = 3_600_000;
const ROUND_MS = 60_000;

/** `texts` none: what the cluster is about to do as it is. */
export function whatIf(
  snapshot: ClusterSnapshot,
  texts: readonly string[],
): Result<WhatIf, BadScenario | MoveRefused> {
  let supposed: Supposed = { ...snapshot, state: { ...snapshot.state, history: [] } };
  for (const text of texts) {
    const what = parseScenario(text);
    if (!what.ok) return what;
    const next = suppose(supposed, what.value);
    if (!next.ok) return failure(next.error);
    if (what.value.kind === 'group-moves') {
      const question = { ...supposed, maxPreflightAgeMs: maxPreflightAgeMs(snapshot) };
      const may = canMove(question, what.value.group, what.value.to);
      if (!may.ok) return may;
    }
    supposed = { ...supposed, ...next.value };
  }
  const noQuorum = quorumOf(supposed);
  if (noQuorum !== '') {
    const owners = mapValues(supposed.state.groups, () => null);
    return success({ summary: noQuorum, steps: [], waiting: [], owners, noQuorum });
  }
  return success({ ...unfold(snapshot, supposed), noQuorum: '' });
}

function quorumOf({ state, view, isWitnessWell }: Supposed): string {
  const voters = membersInOrder(state).flatMap(({ role, member }) =>
    role === 'voter' ? member.node : [],
  );
  const heard = voters.filter((node) => view.nodes[node]?.state === 'alive');
  if (state.witness && voters.length === SERVERS_WITH_WITNESS) {
    voters.push('the witness');
    if (isWitnessWell) heard.push('the witness');
  }
  if (heard.length * 2 > voters.length) return '';
  const names = heard.join(', ') || 'none';
  return `${heard.length} of ${voters.length} voters would be left (${names}): no majority, nothing is served`;
}

function unfold(snapshot: ClusterSnapshot, start: Supposed): Omit<WhatIf, 'noQuorum'> {
  const ages = new GroupAges();
  let { state } = start;
  let view = seenBy(start.view);
  ages.observe(state, view, BEGAN_MS);
  const steps: Step[] = [];
  let output: PlannerOutput | null = null;
  const rounds = ROUNDS * (1 + allVolumes(state).length) + Object.keys(state.groups).length;
  for (let round = 0; round < rounds; round += 1) {
    const input = inputOf(snapshot, { state, view }, ages, NOW_MS + round * ROUND_MS);
    output = plan(input);
    const known = output.proposals.filter(({ command }) => command.kind !== 'set-level');
    for (const { command } of known) {
      const step = stepOf({ ...input, state }, command);
      if (step !== null) steps.push(step);
      state = apply(state, 0, command).state;
    }
    const before = state;
    for (const command of volumeCommands({ ...input, state }, output.waiting)) {
      const step = 'volume' in command && volumeStep(state, command);
      if (step) steps.push({ ...step, group: null, nodes: [] });
      state = apply(state, 0, command).state;
    }
    const outdated = outdateLegs({ state, view });
    steps.push(...outdated.steps.map((step) => ({ ...step, nodes: [] })));
    state = withMembersObeying(obey(outdated.state, view), view);
    view = reporting(view, state);
    if (known.length === 0 && state === before) break;
  }
  const waiting = (output?.waiting ?? []).map(({ group, code, why }) => ({ group, code, why }));
  const mounts = allVolumes(state).map(({ definition, members }) => [
    definition.volume,
    members.map(({ node }) => node).sort(),
  ]);
  // The log keeps a dead owner until another node takes its group.
  const owners = mapValues(state.groups, ({ owner }) =>
    owner === null || view.nodes[owner]?.state === 'dead' ? null : owner,
  );
  return {
    summary: summaryOf({
      before: snapshot.state,
      after: state,
      owners,
      warningFor: (group) => group.owner && warningAbout(snapshot.view, group, group.owner),
      hasSteps: steps.length > 0,
    }),
    steps,
    waiting,
    owners,
    ...(mounts.length > 0 && { mounts: Object.fromEntries(mounts) }),
  };
}

/** If the leader is supposed dead, another live node decides with the same view. */
function seenBy(view: View): View {
  if (view.nodes[view.self]?.state === 'alive') return view;
  const heir = Object.values(view.nodes).find(({ state }) => state === 'alive');
  if (heir === undefined) return view;
  const nodes = mapValues(view.nodes, (seen) => {
    if (seen.state !== 'alive') return seen;
    return { ...seen, links: mapValues(seen.links, (link) => ({ ...link, hearsUs: true })) };
  });
  return { ...view, self: heir.node, nodes };
}

function inputOf(
  { timeouts, wallMs, state: actual }: ClusterSnapshot,
  { state, view }: Supposed,
  ages: GroupAges,
  now: Millis,
): PlannerInput {
  return {
    state,
    self: view.self,
    incarnation: 0,
    now,
    view,
    // By then every earlier lease has run out; how long that takes is no part of the answer.
    ledger: { remainderMs: () => 0, shortWaitOfMs: () => 0 },
    leaderSinceMs: BEGAN_MS,
    appliedOwnTerm: true,
    clusterId: state.clusterId ?? '',
    bootstrapMembers: [],
    bootstrapGroups: [],
    // No lease runs here, so the planner asks for no class.
    classOf: () => 'application',
    inFlight: new Set(),
    timeouts,
    electionMs: null,
    ages: withFreshFailures(ages.observe(state, view, now), actual),
    wallMs,
  };
}

/** No failure expires and no backoff ends, or a group that fails everywhere would seem to come up. */
function withFreshFailures(ages: GroupAgesAt, actual: ClusterState): GroupAgesAt {
  const fresh = [...ages].map(([name, age]) => {
    const group = groupOf(actual, name);
    const wellEpoch = group?.phase === 'serving' ? group.epoch : 0;
    return [name, { ...age, failuresSinceMs: [], wellEpoch }] as const;
  });
  return new Map(fresh);
}

/** Owners that live serve what they were given, and stop what they are to stop. */
function obey(start: ClusterState, view: View): ClusterState {
  return Object.entries(start.groups).reduce((state, [name, { owner, phase, epoch }]) => {
    if (owner === null || view.nodes[owner]?.state !== 'alive') return state;
    const guard = { group: name, expectedEpoch: epoch, node: owner } as const;
    if (phase === 'taking-over') {
      return apply(state, 0, { kind: 'serving', ...guard, timings: [] }).state;
    }
    if (phase !== 'releasing') return state;
    const stopped = { kind: 'stopped', clean: true, proof: 'owner', secret: null } as const;
    return apply(state, 0, { ...stopped, ...guard }).state;
  }, start);
}

/** Each live node reports the groups that it owns, and is eligible for those that it has stopped. */
function reporting(view: View, { groups }: ClusterState): View {
  const nodes = mapValues(view.nodes, (seen) => {
    if (seen.state !== 'alive') return seen;
    const isMine = (name: GroupId): boolean => groups[name]?.owner === seen.node;
    const preflight = seen.preflight.filter(({ group }) => !isMine(group));
    const judged = new Set(preflight.map(({ group }) => group));
    const freed = seen.groups
      .filter(({ group }) => !isMine(group) && !judged.has(group))
      .map(({ group }) => ({ group, eligible: true, code: null, ageMs: 0 }));
    const runs = Object.entries(groups)
      .filter(([name]) => isMine(name))
      .map(([group, { epoch }]) => ({ group, epoch, state: 'serving' as const }));
    return { ...seen, preflight: [...preflight, ...freed], groups: runs };
  });
  return { ...view, nodes };
}

/** Null: the command is the leader's own bookkeeping. */
function stepOf(input: PlannerInput, command: Command): Step | null {
  const group = 'group' in command ? command.group : null;
  const known = group === null ? null : groupOf(input.state, group);
  const from = known?.owner ?? known?.previousOwner ?? null;
  const nodes = (): Step['nodes'] =>
    known === null ? [] : candidatesFor(input, known).map(({ node, why }) => ({ node, why }));
  switch (command.kind) {
    case 'assign': {
      const { node, evidence } = command;
      const place = from === null || from === node ? '' : ` from ${from}`;
      const what = `${group} goes${place} to ${node}, as ${reasonText(command)}`;
      return { group, what, why: causeText(from, evidence), nodes: nodes() };
    }
    case 'release': {
      const what = `${group} is stopped on ${from}${command.to === null ? '' : ` for ${command.to}`}`;
      return { group, what, why: command.by, nodes: nodes() };
    }
    case 'expired':
      return { group, what: `the last lease of ${group} runs out`, why: command.detail, nodes: [] };
    case 'define-group': {
      const { group: name } = command.definition;
      const why = `by ${command.by}`;
      return { group: name, what: `${name} gets its new definition`, why, nodes: [] };
    }
    default:
      return null;
  }
}
