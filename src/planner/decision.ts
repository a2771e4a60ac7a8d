/** What a rule of the planner answers for one group: a command, nothing, or a reason to wait. */
import type { Command, CommandOf, Evidence, Reason } from '../cluster/command.ts';
import type { GroupState } from '../cluster/state.ts';
import { isProblemCode } from '../lib/error.ts';
import type { Millis, NodeId } from '../lib/ids.ts';
import type { PhaseTiming } from '../lib/phases.ts';
import { PROBLEMS, type ProblemCode } from '../lib/problems.ts';
import type { Proposal } from './bootstrap.ts';
import { type Candidate, explain } from './placement.ts';
import { ageOf, type PlannerInput } from './planner-input.ts';
import { shortWait } from './short-wait.ts';

export type Wait = {
  readonly kind: 'wait';
  readonly code: ProblemCode;
  readonly why: string;
  /** When time alone changes the answer; null: only an event does. */
  readonly untilMs: Millis | null;
};

export type Decision =
  { readonly kind: 'nothing' } | ({ readonly kind: 'propose' } & Proposal) | Wait;

export const nothing: Decision = { kind: 'nothing' };

export function waiting(code: ProblemCode, why: string, untilMs: Millis | null = null): Wait {
  return { kind: 'wait', code, why, untilMs };
}

/** No node can take the group now. Where a node is given up, an operator has to act, and is told how. */
export function noNode(group: GroupState, candidates: readonly Candidate[]): Decision {
  const { givenUp = [], others = [] } = Object.groupBy(candidates, ({ code }) =>
    code === 'GIVEN_UP' ? 'givenUp' : 'others',
  );
  if (givenUp.length === 0) return waiting('NO_ELIGIBLE_NODE', explain(others));
  const byReason = Map.groupBy(givenUp, ({ why }) => why);
  const reasons = [...byReason].map(
    ([why, nodes]) => `${why} on ${nodes.map(({ node }) => node).join(', ')}`,
  );
  const remedy =
    remedyForData(group) ??
    `correct it with \`holdfast apply\`, or repair the nodes and run \`holdfast cleanup ${group.definition.group}\``;
  const parts = [...reasons, ...(others.length === 0 ? [] : [explain(others)]), remedy];
  return waiting('GIVEN_UP', parts.join('; '));
}

/** The remedy if a service has refused its data last, or else null. Such a fault follows the group to every node. */
export function remedyForData({ definition, failures }: GroupState): string | null {
  const code = failures.at(-1)?.code ?? '';
  if (!isProblemCode(code) || !code.startsWith('SERVICE_DATA_')) return null;
  return PROBLEMS[code].remedy.replaceAll('GROUP', definition.group);
}

export type Assignment = {
  readonly node: NodeId;
  readonly reason: Reason;
  readonly evidence: Evidence;
  /** The owner's last sign of life, as a silence on this node's clock; null: it was not silent. */
  readonly silentMs: Millis | null;
};

/** Proposes a new owner, which must wait for the rest of the earlier leases. */
export function assign(input: PlannerInput, group: GroupState, assignment: Assignment): Decision {
  const { node, reason, evidence, silentMs } = assignment;
  const name = group.definition.group;
  const leaseRemainderMs = input.ledger.remainderMs(group, input.now);
  const lostMs = ageOf(input, name).lostSinceMs ?? input.now;
  const timings = silentMs === null ? [] : detection(input, silentMs, lostMs);
  const guard = { group: name, expectedEpoch: group.epoch } as const;
  const what = { node, reason, evidence, leaseRemainderMs, timings, ...shortWait(input, group) };
  return { kind: 'propose', key: `assign:${name}`, command: { kind: 'assign', ...guard, ...what } };
}

export function release(
  group: GroupState,
  to: NodeId | null,
  reason: Reason,
  by: string,
): Decision {
  const name = group.definition.group;
  const what = { group: name, expectedEpoch: group.epoch, to, reason, by };
  return { kind: 'propose', key: `release:${name}`, command: { kind: 'release', ...what } };
}

/** From the moment at which one of these is proposed, no lease of the group may be granted. */
export function endsLeases(command: Command): command is CommandOf<'assign' | 'expired'> {
  return command.kind === 'assign' || command.kind === 'expired';
}

/** The owner did not report `stopped`, but every lease has run out. */
export function expire(group: GroupState, detail: string): Decision {
  const name = group.definition.group;
  const command = { kind: 'expired', group: name, expectedEpoch: group.epoch, detail } as const;
  return { kind: 'propose', key: `expire:${name}`, command };
}

/** Proposes the pending definition of a group that is down. */
export function adopt(
  { definition: { group }, revision }: GroupState,
  { definition, by }: NonNullable<GroupState['pending']>,
): Decision {
  const command = { kind: 'define-group', definition, expectedRevision: revision, by } as const;
  return { kind: 'propose', key: `define:${group}`, command };
}

/**
 * `detect` and `elect`, both on this node's clock and together exactly the time from the last sign of life to the
 * moment at which the owner was known to be gone. Waiting for an eligible node is not included. An election counts when
 * it was won after that sign of life.
 */
export function detection(
  {
    self,
    incarnation,
    now,
    leaderSinceMs,
    electionMs,
  }: Pick<PlannerInput, 'self' | 'incarnation' | 'now' | 'leaderSinceMs' | 'electionMs'>,
  silentMs: Millis,
  lostMs: Millis,
): readonly PhaseTiming[] {
  const lastSignMs = now - silentMs;
  const knownMs = Math.max(0, lostMs - lastSignMs);
  const elected = electionMs !== null && leaderSinceMs > lastSignMs;
  const electMs = elected ? Math.min(electionMs, leaderSinceMs - lastSignMs, knownMs) : 0;
  const common = { node: self, incarnation } as const;
  const detect: PhaseTiming = {
    ...common,
    phase: 'detect',
    startedMs: lastSignMs,
    durationMs: knownMs - electMs,
  };
  if (!elected) return [detect];
  const startedMs = leaderSinceMs - electMs;
  return [detect, { ...common, phase: 'elect', startedMs, durationMs: electMs }];
}
