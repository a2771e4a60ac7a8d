/** `holdfast cluster disarm` lets the groups run on without a majority, and `holdfast cluster arm` ends that. */

import { durationText } from '../../lib/duration.ts';
import { type CommandContext, printResult, statusOf } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';

export async function disarm(
  context: CommandContext,
  { for: forMs }: { readonly for: number },
): Promise<ExitCode> {
  const answer = await context.client.call('disarm', { forMs });
  const { groups } = (await statusOf(context)).data;
  const mirrored = groups.flatMap(({ group, mirrors }) => (mirrors === undefined ? [] : group));
  return printResult(context, answer, [
    `every group is disarmed for ${durationText(forMs)}: it runs on without a majority`,
    'if its owner dies, no other node takes over; `holdfast cluster arm` ends the disarm early',
    ...(mirrored.length === 0
      ? []
      : [
          `redundancy is suspended for ${mirrored.join(', ')}: until then, only the owner's leg gets the writes`,
        ]),
  ]);
}

export async function arm(context: CommandContext): Promise<ExitCode> {
  const answer = await context.client.call('arm', {});
  return printResult(context, answer, ['every group is armed: it fails over again']);
}
