/** `holdfast cleanup` clears the failures of a group or of a node. */

import { awaitResult, type WaitOptions } from '../../operator/results/await-result.ts';
import { groupsSettle } from '../../operator/results/goals.ts';
import { type CommandContext, printResult, usage } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';

export async function cleanup(
  context: CommandContext,
  group: string | undefined,
  { node, ...options }: WaitOptions & Readonly<{ node?: string; acceptLateWrites?: boolean }>,
): Promise<ExitCode> {
  const order = options.acceptLateWrites ? 'acceptLateWrites' : 'cleanupGroup';
  const name = group ?? node;
  if (name === undefined || (group !== undefined && node !== undefined))
    throw usage('name a GROUP, or --node NODE');
  const answer =
    node === undefined
      ? await context.client.call(order, { group: name })
      : await context.client.call('cleanupNode', { node });
  const results = await awaitResult(
    context,
    options,
    groupsSettle((status) => status.group === group),
  );
  return printResult(context, answer, [`the failures of ${name} are forgotten`, ...results]);
}
