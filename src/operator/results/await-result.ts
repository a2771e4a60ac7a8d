/**
 * Waits until the cluster has carried an order out, and reports each step.
 *
 * Only the leader knows whether another try follows, and this node may not lead. So the wait fails only when its reason
 * has lasted: the cluster says that it has stopped trying, each node refuses the group, or no node does anything.
 * A slow start is no failure.
 */

import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import { lastOutputIn } from '../../lib/last-output.ts';
import type { Answer, ClusterStatus, GroupStatus } from '../api/operator.ts';
import { remediesIn } from '../explain/explanation.ts';
import { remediesOfLegs } from '../explain/why-mirror.ts';
import { type Goal, isBusy, type Progress } from './goals.ts';
import { waitFor } from './wait-for.ts';

type Lines = readonly string[];

/** The program that waits: a command, or the dashboard. */
export type Waiter = {
  readonly client: {
    call(name: 'status', input: Record<string, never>): Promise<Answer<ClusterStatus>>;
  };
  readonly clock: Clock;
  progress(line: string): void;
};

export type WaitOptions = { readonly wait: boolean; readonly timeout: number };

/** An application without a readiness probe counts as served until it exits. So a first start must last this long. */
export const STEADY_MS = 2_000;
/** Longer than the interval at which a node checks again whether it can take a group. */
const FAILED_MS = 3_000;
/** Longer than the leader waits for the first reports about a new group, and than a node remembers a lack. */
const IDLE = { leastMs: 15_000, leases: 2.5 };

/**
 * Returns one line for each group and volume of the goal, and none with `--no-wait`.
 * @throws {HoldfastError} RESULT_NOT_REACHED, COMMAND_OVERTAKEN or WAIT_TIMED_OUT, with the cause
 */
export async function awaitResult(
  context: Waiter,
  options: WaitOptions,
  goal: Goal,
  steadyMs = STEADY_MS,
): Promise<Lines> {
  if (!options.wait) return [];
  let told = new Set<string>();
  let facts = {};
  let since = { situation: '', ms: 0 };
  const look = async (): Promise<Lines | null> => {
    const { data: status } = await context.client.call('status', {});
    const all = goal(status);
    const undone = all.find(({ state }) => state === 'overtaken');
    if (undone !== undefined) throw new HoldfastError('COMMAND_OVERTAKEN', { detail: undone.text });
    const open = all.filter(({ state }) => state !== 'reached');
    const results = open.length === 0 ? all.map(({ text }) => text) : null;
    if (results !== null && since.situation === '') return results; // The order had nothing to start.
    for (const { text, state } of open)
      if (state === 'waiting' && !told.has(text)) context.progress(text);
    told = new Set(open.map(({ text }) => text));
    // One failure makes the goal impossible, whatever becomes of the other groups.
    const failed = open.filter(({ state }) => state === 'failed');
    const decisive = failed.length > 0 ? failed : open;
    facts = causesOf(status, decisive);
    const patienceMs = failed.length > 0 ? FAILED_MS : patienceFor(status, open);
    const situation = (results ?? [patienceMs, ...triesOf(status, decisive)]).join();
    const now = context.clock.now();
    if (situation !== since.situation) since = { situation, ms: now };
    if (results !== null) return now - since.ms >= steadyMs ? results : null;
    if (now - since.ms >= patienceMs) throw new HoldfastError('RESULT_NOT_REACHED', facts);
    return null;
  };
  return await waitFor(context, look, options.timeout, () => facts);
}

/** A short try may fall between two looks, but it leaves a new epoch. The tries of other groups do not count. */
function triesOf({ groups }: ClusterStatus, awaited: readonly Progress[]): readonly string[] {
  return awaited.map(({ name }) => `${name} ${groups.find(({ group }) => group === name)?.epoch}`);
}

function patienceFor(status: ClusterStatus, open: readonly Progress[]): number {
  const names = open.map(({ name }) => name);
  const isCopying = status.groups.some(
    ({ group, mirrors }) =>
      mirrors?.some(({ state }) => state === 'copying') && names.includes(group),
  );
  if (isCopying || isBusy(status, names)) return Infinity;
  return Math.max(IDLE.leastMs, IDLE.leases * (status.timeouts?.leaseMs ?? 0));
}

function causesOf({ groups }: ClusterStatus, open: readonly Progress[]) {
  const lines = open.flatMap(({ name, text }) => {
    const group = groups.find((candidate) => candidate.group === name);
    return [text, ...(group === undefined ? [] : furtherCauses(group, text))];
  });
  return { detail: lines.join('\n    ') };
}

/** What the line `told` leaves out about the group: the rest of its last failure, and the remedies. */
function furtherCauses(status: GroupStatus, told: string): Lines {
  const { group, failures, preflight } = status;
  const refusals = preflight.filter(({ eligible }) => !eligible);
  const lacks = refusals.flatMap(({ node, code, detail }) =>
    detail === undefined || told.includes(detail)
      ? []
      : `${node} cannot take it: ${code} (${detail})`,
  );
  const untold = failures
    .slice(-1)
    .filter(({ detail }) => detail === '' || !told.includes(lastOutputIn(detail) ?? detail))
    .map(({ node, code, detail }) => `its last failure, on ${node}: ${code} ${detail}`.trim());
  const codes = [...failures.slice(-1), ...refusals].map(({ code }) => code ?? '');
  const remedies = remediesIn(codes, remediesOfLegs([status])).map((remedy) =>
    remedy.replace(/\bGROUP\b/g, group),
  );
  return [...lacks, ...untold, ...remedies];
}
