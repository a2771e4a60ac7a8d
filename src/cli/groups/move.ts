/** `holdfast move`, and `holdfast group unmove`, which clears the location preference of a move. */

import { policyOf } from '../../cluster/policy.ts';
import { groupOf } from '../../cluster/queries.ts';
import { durationText } from '../../lib/duration.ts';
import { awaitResult, type WaitOptions } from '../../operator/results/await-result.ts';
import { groupMoves } from '../../operator/results/goals.ts';
import { type CommandContext, printResult, stateOf } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { orderMove } from './order-move.ts';

export async function move(
  context: CommandContext,
  group: string,
  node: string | undefined,
  { for: locationPreferenceMs, ...options }: WaitOptions & { readonly for: number },
): Promise<ExitCode> {
  const answer = await orderMove(context, { group, to: node, locationPreferenceMs }, options);
  const { from, to } = answer.data;
  if (from !== null && from === to) {
    const results = await awaitResult(context, options, groupMoves(group, from, to), 0);
    const note = locationPreferenceMs > 0 ? ', so this move adds no preference for that node' : '';
    return printResult(context, answer, [`${group} is already on ${to}${note}`, ...results]);
  }
  const source = from === null ? '' : ` from ${from}`;
  const lines = options.wait
    ? [...(await awaitResult(context, options, groupMoves(group, from, to), 0))]
    : [`${group} moves${source} to ${to ?? 'another node'}; \`holdfast watch\` shows the progress`];
  if (locationPreferenceMs > 0) {
    const time = durationText(locationPreferenceMs);
    lines.push(
      `${group} prefers that node for ${time}; \`holdfast group unmove ${group}\` ends that`,
    );
  }
  return printResult(context, answer, lines);
}

export async function unmove(context: CommandContext, group: string): Promise<ExitCode> {
  const before = groupOf(await stateOf(context), group);
  const answer = await context.client.call('unmove', { group });
  if (!before?.locationPreference)
    return printResult(context, answer, [`${group} has no preference from a move.`]);
  const { owner, definition, locationPreference } = before;
  const until = policyOf(definition).failback === 'never' ? '' : ' until a failback moves it';
  const stays = owner === null ? '' : `${group} stays on ${owner}${until}. `;
  return printResult(context, answer, [
    `${stays}The preference for ${locationPreference.node} is removed.`,
  ]);
}
