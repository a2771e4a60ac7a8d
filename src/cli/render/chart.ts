/** Draws an outage as a bar chart in the terminal. `operator/explain/chart/timeline-chart.ts` places the bars. */

import { durationText } from '../../lib/duration.ts';
import type { Timeline } from '../../operator/api/operator.ts';
import {
  figureOf,
  type TimelineChart,
  timelineChart,
} from '../../operator/explain/chart/timeline-chart.ts';
import { KINDS } from '../../operator/explain/chart/timeline-svg.ts';
import { partSubject } from '../../operator/explain/outage.ts';
import { type Lines, paint, type Terminal, wrapped } from './terminal.ts';

const STYLES = { lost: 'yellow', taken: 'red', up: 'green', idle: 'dim' } as const;
const MIN_BAR_WIDTH = 10;
const INDENT = '  ';

/** Heading and chart of one outage, or of one recovery of a volume. */
export function renderTimeline(terminal: Terminal, timeline: Timeline): Lines {
  const chart = timelineChart(timeline);
  const { title, total, subtitle, note } = chart;
  const indented = (text: string) =>
    text === '' ? [] : wrapped(text, terminal.width - INDENT.length).map((line) => INDENT + line);
  return [
    `${paint(terminal, 'bold', title)}  ${total}`,
    ...indented(subtitle).map((line) => paint(terminal, 'dim', line)),
    ...renderBars(terminal, chart),
    ...indented(note),
    ...(timeline.overruns ?? []).map(({ phase, tookMs, budgetMs }) => {
      const text = `${phase} took ${durationText(tookMs)}, its budget is ${durationText(budgetMs)}`;
      return paint(terminal, 'red', INDENT + text);
    }),
  ];
}

function renderBars(terminal: Terminal, { bars, endMs }: TimelineChart): Lines {
  const widest = (texts: readonly string[]) => Math.max(0, ...texts.map(({ length }) => length));
  const columns = [
    bars.map(({ phase }) => phase),
    bars.map(partSubject),
    bars.map(({ node }) => node ?? ''),
  ]
    .filter((texts) => widest(texts) > 0)
    .map((texts) => texts.map((text) => `${text.padEnd(widest(texts))}  `));
  const labels = bars.map((_, row) => INDENT + columns.map((texts) => texts[row]).join(''));
  const figuresWidth = widest(bars.map(figureOf)) + 1;
  const width = Math.max(MIN_BAR_WIDTH, terminal.width - widest(labels) - figuresWidth);
  const [block, shade, sliver] = terminal.unicode ? ['█', '░', '▏'] : ['#', '.', '|'];
  return bars.map((bar, row) => {
    const { phase, offsetMs, ranMs } = bar;
    const from = Math.min(width - 1, Math.round((offsetMs / endMs) * width));
    const to = Math.min(width, Math.round(((offsetMs + ranMs) / endMs) * width));
    const drawn = to > from ? (phase === 'wait' ? shade : block).repeat(to - from) : sliver;
    const painted = ' '.repeat(from) + paint(terminal, STYLES[KINDS[phase]], drawn);
    const space = ' '.repeat(Math.max(0, width - from - drawn.length));
    return `${labels[row]}${painted}${space}${figureOf(bar).padStart(figuresWidth)}`;
  });
}
