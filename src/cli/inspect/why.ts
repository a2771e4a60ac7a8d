/** `holdfast why` explains a group, a node, a volume or the timeouts. */

import { HoldfastError, hasCode } from '../../lib/error.ts';
import type { Answer, Explanation } from '../../operator/api/operator.ts';
import { type CommandContext, printAnswer, statusOf } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { renderWhy } from '../render/why.ts';
import { guessFor, namesIn } from './guess-name.ts';

export async function why(context: CommandContext, subject: string): Promise<ExitCode> {
  return printAnswer(context, await explanationOf(context, subject), renderWhy);
}

/** If a group and a node have the same name, this explains the group. */
async function explanationOf(
  { client }: CommandContext,
  subject: string,
): Promise<Answer<Explanation>> {
  const questions = [
    ['UNKNOWN_GROUP', () => client.call('whyGroup', { group: subject })],
    ['UNKNOWN_NODE', () => client.call('whyNode', { node: subject })],
    ['UNKNOWN_VOLUME', () => client.call('whyVolume', { volume: subject })],
  ] as const;
  for (const [unknown, ask] of questions) {
    try {
      return await ask();
    } catch (error) {
      if (!hasCode(error, unknown)) throw error;
    }
  }
  if (subject === 'timeouts') return await client.call('whyTimeouts', {});
  const { data } = await statusOf({ client });
  throw new HoldfastError('UNKNOWN_SUBJECT', {
    subject,
    ...guessFor(subject, namesIn(data, 'all')),
  });
}
