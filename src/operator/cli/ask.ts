/** The commands that only ask: status, members, groups, volumes, timeline, history and why. */

import type { HistoryEntry } from '../../cluster/state.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import { writeOutput } from '../../linux/host/trusted-path.ts';
import type { Answer, ClusterStatus, Explanation, Timeline } from '../api/operator.ts';
import { titleOf } from '../explain/chart/timeline-chart.ts';
import { timelineSvg } from '../explain/chart/timeline-svg.ts';
import { renderTimeline } from './chart.ts';
import { type CommandContext, printAnswer, printResult } from './command.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';
import { renderHistory } from './render-history.ts';
import { renderGroups, renderMembers, renderStatus, renderVolumes } from './render-status.ts';
import { renderWhy } from './render-why.ts';
import type { Lines, Terminal } from './terminal.ts';

type Current = { readonly current?: boolean };

export async function status(context: CommandContext, { current = false }: Current) {
  const answer = await context.client.get<ClusterStatus>(`/v1/status?current=${current}`);
  printResult(context, answer, renderStatus(context.terminal, answer));
  return current && answer.stale ? EXIT.stale : EXIT.ok;
}

export const members = overview('members', renderMembers);
export const groups = overview('groups', renderGroups);
export const volumes = overview('volumes', renderVolumes);

function overview<T>(part: string, render: (terminal: Terminal, data: T) => Lines) {
  return async (context: CommandContext, { current = false }: Current) => {
    const answer = await context.client.get<T>(`/v1/${part}?current=${current}`);
    printAnswer(context, answer, render);
    return current && answer.stale ? EXIT.stale : EXIT.ok;
  };
}

/** The options `limit`, `group`, `volume` and `node` are the parameters of the query. */
export async function history(context: CommandContext, options: Record<string, string>) {
  const path = `/v1/history?${new URLSearchParams(options)}`;
  return printAnswer(context, await context.client.get<HistoryEntry[]>(path), renderHistory);
}

export async function why(context: CommandContext, subject: string): Promise<ExitCode> {
  return printAnswer(context, await explanationOf(context, subject), renderWhy);
}

/** Prints the newest `last` failovers, oldest first. */
export async function timeline(
  context: CommandContext,
  group: string | undefined,
  { last, svg }: { readonly last: number; readonly svg?: string },
): Promise<ExitCode> {
  const query = group === undefined ? '' : `?group=${encodeURIComponent(group)}`;
  const all = await context.client.get<readonly Timeline[]>(`/v1/timeline${query}`);
  if (svg !== undefined) return await draw(context, svg, all.data.at(-1));
  return printAnswer(context, { ...all, data: all.data.slice(-last) }, (terminal, timelines) => {
    if (timelines.length === 0) return ['the history has no failover'];
    return timelines.flatMap((timeline) => ['', ...renderTimeline(terminal, timeline)]).slice(1);
  });
}

/** @throws {HoldfastError} NO_TIMELINE, FILE_UNWRITABLE */
async function draw(
  context: CommandContext,
  path: string,
  newest: Timeline | undefined,
): Promise<ExitCode> {
  if (newest === undefined) throw new HoldfastError('NO_TIMELINE');
  const picture = timelineSvg(newest);
  if (path === '-') {
    context.print([picture]);
    return EXIT.ok;
  }
  try {
    await writeOutput(path, `${picture}\n`, 0o666);
  } catch (cause) {
    throw new HoldfastError('FILE_UNWRITABLE', { path, detail: String(cause) }, { cause });
  }
  return printResult(context, { ok: true, path }, [`${titleOf(newest)}: drawn to ${path}`]);
}

/** If a group and a node have the same name, this explains the group. */
async function explanationOf(
  { client }: CommandContext,
  subject: string,
): Promise<Answer<Explanation>> {
  const name = encodeURIComponent(subject);
  const kinds = {
    groups: 'UNKNOWN_GROUP',
    members: 'UNKNOWN_NODE',
    volumes: 'UNKNOWN_VOLUME',
  } as const;
  for (const [kind, unknown] of Object.entries(kinds)) {
    try {
      return await client.get<Explanation>(`/v1/${kind}/${name}/why`);
    } catch (error) {
      if (!hasCode(error, unknown)) throw error;
    }
  }
  if (subject === 'timeouts') return await client.get<Explanation>('/v1/timeouts/why');
  throw new HoldfastError('UNKNOWN_SUBJECT', { subject });
}
