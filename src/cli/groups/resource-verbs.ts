/** `holdfast restart GROUP RESOURCE` and `holdfast reload`. Each sends its order, and waits for the owner's answer. */
import type { RequestOf } from '../../operator/api/operator.ts';
import { awaitResult, type WaitOptions } from '../../operator/results/await-result.ts';
import { orderEnds } from '../../operator/results/goals.ts';
import { type CommandContext, printResult } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';

export function reload(
  context: CommandContext,
  group: string,
  resource: string,
  options: WaitOptions,
): Promise<ExitCode> {
  return orderResource(context, { group, resource, verb: 'reload' }, options);
}

export async function orderResource(
  context: CommandContext,
  { group, resource, verb }: RequestOf<'orderResource'>,
  options: WaitOptions,
): Promise<ExitCode> {
  const answer = await context.client.call('orderResource', { group, resource, verb });
  const results = await awaitResult(context, options, orderEnds(group, resource, answer.data), 0);
  const accepted = `${resource} will ${verb}; \`holdfast status\` shows the result`;
  return printResult(context, answer, results.length > 0 ? results : [accepted]);
}
