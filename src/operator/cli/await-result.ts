/**
 * Waits until the cluster has carried an order out, and prints each step.
 *
 * Only the leader knows whether another try follows, and this node may not lead. So the wait fails only when its reason
 * has lasted: the cluster says that it has stopped trying, or no node does anything. A slow start is no failure.
 */
import { HoldfastError } from '../../lib/error.ts';
import type { ClusterStatus } from '../api/operator.ts';
import { type CommandContext, statusOf } from './command.ts';
import { type Goal, isBusy, type Progress } from './goals.ts';
import type { Lines } from './terminal.ts';
import { waitFor } from './wait-for.ts';

export type WaitOptions = { readonly wait: boolean; readonly timeout: number };

/** An application without a readiness probe counts as served until it exits. So a first start must last this long. */
export const STEADY_MS = 2_000;
const FAILED_MS = 3_000;
/** Longer than the leader waits for the nodes' first reports about a new group. */
const IDLE = { leastMs: 15_000, leases: 2.5 };

/**
 * Returns one line for each group and volume of the goal, and none with `--no-wait`.
 * @throws {HoldfastError} RESULT_NOT_REACHED, COMMAND_OVERTAKEN or WAIT_TIMED_OUT, with the cause
 */
export async function awaitResult(
  context: CommandContext,
  options: WaitOptions,
  goal: Goal,
  steadyMs = STEADY_MS,
): Promise<Lines> {
  if (!options.wait) return [];
  let told = new Set<string>();
  let facts = {};
  let since = { situation: '', ms: 0 };
  const look = async (): Promise<Lines | null> => {
    const { data: status } = await statusOf(context);
    const all = goal(status);
    const undone = all.find(({ state }) => state === 'overtaken');
    if (undone !== undefined) throw new HoldfastError('COMMAND_OVERTAKEN', { detail: undone.text });
    const open = all.filter(({ state }) => state !== 'reached');
    const results = open.length === 0 ? all.map(({ text }) => text) : null;
    if (results !== null && since.situation === '') return results; // The order had nothing to start.
    for (const { text, state } of open)
      if (state === 'waiting' && !told.has(text)) context.progress(text);
    told = new Set(open.map(({ text }) => text));
    facts = causesOf(status, open);
    const patienceMs = patienceFor(status, open);
    // A short try may fall between two looks, but it leaves a new epoch.
    const epochs = status.groups.map(({ epoch }) => epoch);
    const situation = (results ?? [patienceMs, open.length, ...epochs]).join();
    const now = context.clock.now();
    if (situation !== since.situation) since = { situation, ms: now };
    if (results !== null) return now - since.ms >= steadyMs ? results : null;
    if (now - since.ms >= patienceMs) throw new HoldfastError('RESULT_NOT_REACHED', facts);
    return null;
  };
  return await waitFor(context, look, options.timeout, () => facts);
}

function patienceFor(status: ClusterStatus, open: readonly Progress[]): number {
  if (open.every(({ state }) => state === 'failed')) return FAILED_MS;
  const isCopying = status.groups.some(
    ({ group, mirrors }) =>
      mirrors?.some(({ state }) => state === 'copying') && open.some(({ name }) => name === group),
  );
  if (isCopying || isBusy(status)) return Infinity;
  return Math.max(IDLE.leastMs, IDLE.leases * (status.timeouts?.leaseMs ?? 0));
}

function causesOf({ groups }: ClusterStatus, open: readonly Progress[]) {
  const lines = open.flatMap(({ name, text }) => {
    const { failures = [], preflight = [] } = groups.find(({ group }) => group === name) ?? {};
    const lacks = preflight.flatMap(({ node, eligible, code, detail }) =>
      eligible || detail === undefined ? [] : `${node} cannot take it: ${code} (${detail})`,
    );
    const last = failures.at(-1);
    if (last === undefined || (text.includes(last.code) && text.includes(last.detail)))
      return [text, ...lacks];
    return [
      text,
      ...lacks,
      `its last failure, on ${last.node}: ${last.code} ${last.detail}`.trim(),
    ];
  });
  return { detail: lines.join('\n    ') };
}
