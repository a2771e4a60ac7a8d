/** `holdfast timeline` charts the last outages, in the terminal or as SVG. */

import { HoldfastError } from '../../lib/error.ts';
import { writeOutput } from '../../linux/host/trusted-path.ts';
import type { Timeline } from '../../operator/api/operator.ts';
import { timelineChart } from '../../operator/explain/chart/timeline-chart.ts';
import { timelineSvg } from '../../operator/explain/chart/timeline-svg.ts';
import { type CommandContext, printAnswer, printResult } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { renderTimeline } from '../render/chart.ts';

const MOST_TIMELINES = 9_999;

/** Prints the newest `last` failovers, oldest first. */
export async function timeline(
  context: CommandContext,
  group: string | undefined,
  { last, svg }: { readonly last: number; readonly svg?: string },
): Promise<ExitCode> {
  const all = await context.client.call('timelines', {
    group,
    limit: Math.min(last, MOST_TIMELINES),
  });
  if (svg !== undefined) return await draw(context, svg, all.data.at(-1));
  return printAnswer(context, all, (terminal, timelines) => {
    if (timelines.length === 0) return ['no failover is recorded'];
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
  return printResult(context, { ok: true, path }, [
    `${timelineChart(newest).title}: drawn to ${path}`,
  ]);
}
