/** `holdfast group drill` moves a group, waits until it is served again, and checks each phase against its budget. */

import type { GroupPolicy } from '../../cluster/policy.ts';
import { HoldfastError } from '../../lib/error.ts';
import { overruns } from '../../planner/budget.ts';
import type { Timeline } from '../api/operator.ts';
import { renderTimeline } from './chart.ts';
import { type CommandContext, groupStatusOf, printResult, snapshotOf } from './command.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';
import { orderMove } from './order-move.ts';
import { waitFor } from './wait-for.ts';

type DrillOptions = { readonly within?: number; readonly back?: boolean; readonly timeout: number };

/** @throws HoldfastError BUDGET_EXCEEDED, or WAIT_TIMED_OUT when it is not served in time. */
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

async function failOver(
  context: CommandContext,
  { group, to, budgets, limitMs }: Failover,
): Promise<Timeline> {
  const { epoch } = await groupStatusOf(context, group);
  // A drill leaves no location preference behind.
  await orderMove(
    context,
    { group, to, locationPreferenceMs: 0 },
    { wait: true, timeout: limitMs },
  );
  await waitFor(
    context,
    async () => {
      const now = await groupStatusOf(context, group);
      if (now.phase === 'serving' && now.epoch > epoch) return now;
      context.progress(
        `${group}: ${now.phase}${now.owner ? ` on ${now.owner}` : ''}, epoch ${now.epoch}`,
      );
      return null;
    },
    limitMs,
  );
  const query = `group=${encodeURIComponent(group)}`;
  const answer = await context.client.get<readonly Timeline[]>(`/v1/timeline?${query}`);
  const timeline = answer.data.at(-1);
  if (timeline === undefined) throw new HoldfastError('BAD_ANSWER', { path: '/v1/timeline' });
  const over = overruns(timeline, budgets);
  const held = Object.keys(budgets).length === 0 ? 'no budget is set' : 'within its budgets';
  printResult(context, { ...answer, data: { timeline, budgets, overruns: over } }, [
    ...renderTimeline(context.terminal, { ...timeline, overruns: over }),
    ...(over.length === 0 ? [held] : []),
  ]);
  if (over.length === 0) return timeline;
  throw new HoldfastError('BUDGET_EXCEEDED', { group: timeline.group, overruns: over });
}
