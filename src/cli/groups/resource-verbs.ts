/** `holdfast restart GROUP RESOURCE` and `holdfast reload`. Each sends its order, and waits for the owner's answer. */
import type { OrderAnswer } from '../../operator/api/operator.ts';
import type { ResourceRequest } from '../../operator/api/requests.ts';
import { type CommandContext, printResult } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { awaitResult, type WaitOptions } from './await-result.ts';
import { orderEnds } from './goals.ts';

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
  { group, resource, verb }: ResourceRequest,
  options: WaitOptions,
): Promise<ExitCode> {
  const path = `/v1/groups/${encodeURIComponent(group)}/orders`;
  const answer = await context.client.post<OrderAnswer>(path, { resource, verb });
  const results = await awaitResult(context, options, orderEnds(group, resource, answer.data), 0);
  const accepted = `${resource} will ${verb}; \`holdfast status\` shows the result`;
  return printResult(context, answer, results.length > 0 ? results : [accepted]);
}
