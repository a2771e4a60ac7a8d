/**
 * `holdfast group drill` moves a group, waits until it is served again, and checks each phase against its budget.
 * Its optional resources must start too, because clients may depend on one, such as the route to its address.
 */

import type { GroupPolicy } from '../../cluster/policy.ts';
import { HoldfastError } from '../../lib/error.ts';
import { conditionText } from '../../operator/api/alerts.ts';
import type { GroupStatus, Timeline } from '../../operator/api/operator.ts';
import { awaitResult } from '../../operator/results/await-result.ts';
import { groupRestarts } from '../../operator/results/goals.ts';
import { waitFor } from '../../operator/results/wait-for.ts';
import { overruns } from '../../planner/budget.ts';
import { type CommandContext, groupStatusOf, printResult, snapshotOf } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { renderTimeline } from '../render/chart.ts';
import { orderMove } from './order-move.ts';

type DrillOptions = { readonly within?: number; readonly back?: boolean; readonly timeout: number };

/** @throws HoldfastError BUDGET_EXCEEDED, DRILL_FAILED, or an error of `awaitResult` if the group is not served. */
export async function drill(
  context: CommandContext,
  group: string,
  node: string | undefined,
  { within, back = false, timeout: limitMs }: DrillOptions,
): Promise<ExitCode> {
  const { owner } = await groupStatusOf(context, group);
  const { data: snapshot } = await snapshotOf(context);
  const budgets = { ...snapshot.state.groups[group]?.definition.policy?.budgetsMs };
  if (within !== undefined) budgets.total = within;
  const { to } = await failOver(context, { group, to: node ?? null, budgets, limitMs });
  if (back && owner !== null && owner !== to) {
    await failOver(context, { group, to: owner, budgets, limitMs });
  }
  return EXIT.ok;
}

type Failover = {
  readonly group: string;
  readonly to: string | null;
  readonly budgets: GroupPolicy['budgetsMs'];
  readonly limitMs: number;
};

const isFailed = ({ state }: GroupStatus['resources'][number]) => state === 'failed';

/** The optional resources are up, or one has failed, so that others may never start. */
function hasSettled({ resources }: GroupStatus): boolean {
  const optional = resources.filter(({ critical }) => critical === false);
  return (
    optional.some(isFailed) ||
    optional.every(({ state }) => ['started', 'degraded'].includes(state))
  );
}

async function failOver(
  context: CommandContext,
  { group, to, budgets, limitMs }: Failover,
): Promise<Timeline> {
  const { epoch, owner } = await groupStatusOf(context, group);
  // The move would succeed, and there would be nothing to measure.
  if (to !== null && to === owner)
    throw new HoldfastError('ALREADY_OWNER', { group, detail: `${to} owns ${group}` });
  // A drill leaves no location preference behind.
  await orderMove(
    context,
    { group, to, locationPreferenceMs: 0 },
    { wait: true, timeout: limitMs },
  );
  await awaitResult(context, { wait: true, timeout: limitMs }, groupRestarts(group, epoch), 0);
  const { resources } = await waitFor(
    context,
    async () => {
      const now = await groupStatusOf(context, group);
      if (now.phase === 'serving' && hasSettled(now)) return now;
      context.progress(`${group}: waiting for its optional resources`);
      return null;
    },
    limitMs,
  );
  const failed = resources.filter(({ critical }) => critical === false).find(isFailed);
  if (failed !== undefined) {
    const detail = `${failed.resource} is ${conditionText(failed)}`;
    throw new HoldfastError('DRILL_FAILED', { group, detail });
  }
  const answer = await context.client.call('timelines', { group });
  const timeline = answer.data.findLast(({ outage }) => (outage?.takeovers ?? 0) > 0);
  if (timeline === undefined)
    throw new HoldfastError('BAD_ANSWER', { detail: `no timeline of ${group}` });
  const over = overruns(timeline, budgets);
  const held = Object.keys(budgets).length === 0 ? 'no budget is set' : 'within its budgets';
  printResult(context, { ...answer, data: { timeline, budgets, overruns: over } }, [
    ...renderTimeline(context.terminal, { ...timeline, overruns: over }),
    ...(over.length === 0 ? [held] : []),
  ]);
  if (over.length === 0) return timeline;
  throw new HoldfastError('BUDGET_EXCEEDED', { group: timeline.group, overruns: over });
}
