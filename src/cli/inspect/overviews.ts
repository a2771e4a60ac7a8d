/** `holdfast members`, `groups` and `volumes`. Each shows one part of the status. */

import type { Answer } from '../../operator/api/operator.ts';
import { type CommandContext, printAnswer } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { renderGroupsAlone, renderMembers, renderVolumes } from '../render/status.ts';

type Options = { readonly current?: boolean };

export async function members(context: CommandContext, options: Options): Promise<ExitCode> {
  const answer = await context.client.call('members', options);
  printAnswer(context, answer, renderMembers);
  return exitCodeOf(answer, options);
}

export async function groups(context: CommandContext, options: Options): Promise<ExitCode> {
  if (context.json) {
    const answer = await context.client.call('groups', options);
    context.printJson(answer);
    return exitCodeOf(answer, options);
  }
  // The text has the alerts of the groups too, which only the whole status knows.
  const answer = await context.client.call('status', options);
  printAnswer(context, answer, renderGroupsAlone);
  return exitCodeOf(answer, options);
}

export async function volumes(context: CommandContext, options: Options): Promise<ExitCode> {
  const answer = await context.client.call('volumes', options);
  printAnswer(context, answer, renderVolumes);
  return exitCodeOf(answer, options);
}

function exitCodeOf({ stale }: Answer<unknown>, options: Options): ExitCode {
  return options.current && stale ? EXIT.stale : EXIT.ok;
}
