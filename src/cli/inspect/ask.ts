/** The commands that only ask: status, members, groups, volumes, timeline, history and why. */

import { HoldfastError, hasCode } from '../../lib/error.ts';
import { nearest } from '../../lib/nearest.ts';
import { writeOutput } from '../../linux/host/trusted-path.ts';
import { narrowed } from '../../operator/api/alerts.ts';
import type {
  Answer,
  AnswerOf,
  ClusterStatus,
  Explanation,
  InputOf,
  Timeline,
} from '../../operator/api/operator.ts';
import { titleOf } from '../../operator/explain/chart/timeline-chart.ts';
import { timelineSvg } from '../../operator/explain/chart/timeline-svg.ts';
import { type CommandContext, printAnswer, printResult, statusOf, usage } from '../command.ts';
import { namesIn } from '../completion.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { renderTimeline } from '../render/chart.ts';
import { renderHistory } from '../render/history.ts';
import { renderGroupsAlone, renderMembers, renderStatus, renderVolumes } from '../render/status.ts';
import type { Lines, Terminal } from '../render/terminal.ts';
import { renderWhy } from '../render/why.ts';
import { checkOf } from './check.ts';

type Current = { readonly current?: boolean };
type StatusOptions = Current & { readonly check?: boolean; readonly watch?: boolean };

/** With a `group`, the status and its verdict leave the other groups out. @throws {HoldfastError} UNKNOWN_GROUP */
export async function status(
  context: CommandContext,
  group: string | undefined,
  { current = false, check = false, watch = false }: StatusOptions,
): Promise<ExitCode> {
  if (watch) throw usage('to redraw the status as it changes, run `holdfast watch --status`');
  const whole = await context.client.call('status', { current });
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

/** A fact for the error about a mistyped name. */
function guessFor(name: string, known: readonly string[]): { readonly 'did you mean'?: string } {
  const guess = nearest(name, known);
  return guess === null ? {} : { 'did you mean': guess };
}

/** The text has the alerts of the groups too, which only the whole status knows. */
export function groups(context: CommandContext, options: Current): Promise<ExitCode> {
  const print = context.json ? overview('groups', () => []) : overview('status', renderGroupsAlone);
  return print(context, options);
}

export const members = overview('members', renderMembers);
export const volumes = overview('volumes', renderVolumes);

function overview<Part extends 'status' | 'members' | 'groups' | 'volumes'>(
  part: Part,
  render: (terminal: Terminal, data: AnswerOf<Part>['data']) => Lines,
) {
  return async (context: CommandContext, { current = false }: Current) => {
    const answer = await context.client.call(part, { current } as InputOf<Part>);
    printAnswer(context, answer, render);
    return current && answer.stale ? EXIT.stale : EXIT.ok;
  };
}

export async function history(context: CommandContext, options: InputOf<'history'>) {
  return printAnswer(context, await context.client.call('history', options), renderHistory);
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
  const all = await context.client.call('timelines', { group });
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
