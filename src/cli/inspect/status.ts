/** `holdfast status` shows the whole cluster, or one group. */

import { HoldfastError } from '../../lib/error.ts';
import { narrowed } from '../../operator/api/alerts.ts';
import type { ClusterStatus } from '../../operator/api/operator.ts';
import { type CommandContext, printResult, usage } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { renderStatus } from '../render/status.ts';
import { CHECK_LIMIT_MS, checkOf } from './check.ts';
import { guessFor, namesIn } from './guess-name.ts';

type StatusOptions = Readonly<{
  current?: boolean;
  check?: boolean;
  watch?: boolean;
  timeout?: number;
}>;

/** With a `group`, the status and its verdict leave the other groups out. @throws {HoldfastError} UNKNOWN_GROUP */
export async function status(
  context: CommandContext,
  group: string | undefined,
  { current = false, check = false, watch = false, timeout }: StatusOptions,
): Promise<ExitCode> {
  if (watch) throw usage('to redraw the status as it changes, run `holdfast watch --status`');
  const limitMs = timeout ?? (check ? CHECK_LIMIT_MS : undefined);
  const whole = await context.client.call('status', { current }, limitMs);
  const answer = group === undefined ? whole : { ...whole, data: statusOfGroup(whole.data, group) };
  if (check) {
    const { line, exitCode } = checkOf(answer);
    printResult(context, answer, [line]);
    return exitCode;
  }
  printResult(context, answer, renderStatus(context.terminal, answer));
  return current && answer.stale ? EXIT.stale : EXIT.ok;
}

function statusOfGroup(whole: ClusterStatus, group: string): ClusterStatus {
  const found = whole.groups.find((candidate) => candidate.group === group);
  if (found === undefined)
    throw new HoldfastError('UNKNOWN_GROUP', {
      group,
      ...guessFor(group, namesIn(whole, 'groups')),
    });
  const volumes =
    found.volumes && whole.volumes?.filter(({ volume }) => found.volumes?.includes(volume));
  return narrowed(whole, { groups: [found], volumes });
}
