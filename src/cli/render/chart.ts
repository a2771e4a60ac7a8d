/** Draws a failover as a bar chart in the terminal. `operator/explain/chart/timeline-chart.ts` places the bars. */

import { durationText } from '../../lib/duration.ts';
import { PHASES, type PhaseTiming } from '../../lib/phases.ts';
import type { Timeline } from '../../operator/api/operator.ts';
import { layoutPhases, titleOf } from '../../operator/explain/chart/timeline-chart.ts';
import { KINDS } from '../../operator/explain/chart/timeline-svg.ts';
import { outageSentence } from '../../operator/explain/periods.ts';
import { paint, type Terminal } from './terminal.ts';

const STYLES = { lost: 'yellow', taken: 'red', up: 'green' } as const;

const FIGURES_WIDTH = 10;
const MIN_BAR_WIDTH = 10;

/** The lines of the chart, without a heading. Empty when nothing was measured. */
export function renderChart(
  terminal: Terminal,
  timings: readonly PhaseTiming[],
): readonly string[] {
  const bars = layoutPhases(timings);
  const totalMs = Math.max(1, ...bars.map((bar) => bar.offsetMs + bar.durationMs));
  const phaseWidth = Math.max(...PHASES.map((phase) => phase.length));
  const nodeWidth = Math.max(0, ...bars.map((bar) => bar.node.length));
  const used = 2 + phaseWidth + 2 + nodeWidth + 2 + 1 + FIGURES_WIDTH;
  const width = Math.max(MIN_BAR_WIDTH, terminal.width - used);
  const [block, sliver] = terminal.unicode ? ['█', '▏'] : ['#', '|'];
  return bars.map(({ phase, node, offsetMs, durationMs }) => {
    const from = Math.min(width - 1, Math.round((offsetMs / totalMs) * width));
    const to = Math.min(width, Math.round(((offsetMs + durationMs) / totalMs) * width));
    const drawn = to > from ? block.repeat(to - from) : sliver;
    const bar = ' '.repeat(from) + paint(terminal, STYLES[KINDS[phase]], drawn);
    const space = ' '.repeat(Math.max(0, width - from - drawn.length));
    const figures = durationText(durationMs).padStart(FIGURES_WIDTH);
    return `  ${phase.padEnd(phaseWidth)}  ${node.padEnd(nodeWidth)}  ${bar}${space} ${figures}`;
  });
}

/** Heading and chart of one failover. */
export function renderTimeline(terminal: Terminal, timeline: Timeline): readonly string[] {
  const { evidence, totalMs } = timeline;
  const title = titleOf(timeline);
  const total = `${durationText(totalMs)} in all`;
  const chart = renderChart(terminal, timeline.timings);
  const restMs =
    timeline.generation === undefined
      ? 0
      : totalMs - Object.values(timeline.phasesMs).reduce((sum, ms) => sum + ms, 0);
  return [
    `${paint(terminal, 'bold', title)}  ${total}`,
    ...(evidence === '' ? [] : [paint(terminal, 'dim', `  ${evidence}`)]),
    ...(chart.length === 0 ? ['  no phase was measured'] : chart),
    ...(restMs >= 1
      ? [
          `  between the phases: ${durationText(restMs)}, for commits, the old lease and any retries`,
        ]
      : []),
    ...[outageSentence(timeline)].flatMap((sentence) => (sentence ? `  ${sentence}` : [])),
    ...(timeline.overruns ?? []).map(({ phase, tookMs, budgetMs }) => {
      const text = `${phase} took ${durationText(tookMs)}, its budget is ${durationText(budgetMs)}`;
      return paint(terminal, 'red', `  ${text}`);
    }),
  ];
}
