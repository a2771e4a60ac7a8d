/** `holdfast history` lists the newest entries of the replicated history, or the outages of the groups. */

import { type CommandContext, printAnswer, usage } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { renderHistory, renderHistoryGaps } from '../render/history.ts';
import { renderOutages } from '../render/outages.ts';

type HistoryOptions = Readonly<{
  limit?: number;
  group?: string;
  volume?: string;
  node?: string;
  since?: number;
  until?: number;
  outages?: boolean;
}>;

const LIMITS = { usual: 50, most: 9_999 };

export async function history(
  context: CommandContext,
  { since: sinceMs, until: untilMs, outages, volume, limit: asked, ...subject }: HistoryOptions,
): Promise<ExitCode> {
  if (sinceMs !== undefined && untilMs !== undefined && sinceMs >= untilMs)
    throw usage('--since must be earlier than --until');
  // Who names a time wants all of it.
  const limit = asked ?? (sinceMs === undefined ? LIMITS.usual : LIMITS.most);
  const question = { ...subject, sinceMs, untilMs, limit };
  if (outages) {
    if (volume !== undefined)
      throw usage('only groups have a record of outages; leave --volume out');
    const answer = await context.client.call('outages', question);
    return printAnswer(context, answer, (terminal, reports) =>
      renderOutages(terminal, reports, sinceMs),
    );
  }
  const answer = await context.client.call('history', { ...question, volume });
  return printAnswer(context, answer, (terminal, entries) => [
    ...renderHistoryGaps(terminal, answer, subject.group),
    ...renderHistory(terminal, entries),
  ]);
}
