/** `holdfast history` lists the newest entries of the replicated history. */

import type { InputOf } from '../../operator/api/operator.ts';
import { type CommandContext, printAnswer } from '../command.ts';
import { renderHistory } from '../render/history.ts';

export async function history(context: CommandContext, options: InputOf<'history'>) {
  return printAnswer(context, await context.client.call('history', options), renderHistory);
}
