/**
 * Draws the chart of a failover as SVG. Colours are CSS classes, so the picture can be dark or light. Each bar also has
 * a label, so no information depends on colour.
 *
 * Reference: SVG 2; WAI-ARIA Graphics Module (role `img` with title and description).
 */

import { beginningOf } from '../../../lib/shortened.ts';
import type { Timeline } from '../../api/operator.ts';
import { partSubject } from '../outage.ts';
import { type Bar, figureOf, type TimelineChart, timelineChart } from './timeline-chart.ts';

const WIDTH = 960;
const PHASE_AT = 8;
const SUBJECT_AT = 96;
const NODE_AT = 250;
const AXIS_AT = 340;
const AXIS_END = 820;
const FIGURE_AT = 952;
const TOP = 58;
const ROW = 26;
const BAR = 16;
/** Keeps a very short phase visible. */
const LEAST_WIDTH = 2;

const MOST_LETTERS = { subtitle: 140, subject: 22, node: 12 };

const STYLE = `<style>
.chart { font: 13px system-ui, sans-serif; --ink: #1b1f24; --paper: #fff; --faint: #d5dae1;
  --lost: #9a5b00; --taken: #b3261e; --up: #1b6e3c }
@media (prefers-color-scheme: dark) { .chart { --ink: #e8eaed; --paper: #14171a; --faint: #3a4048;
  --lost: #e0a23c; --taken: #ff8a80; --up: #6fcf97 } }
.chart .paper { fill: var(--paper) } .chart text { fill: var(--ink) }
.chart .title { font-weight: 600 } .chart .axis { stroke: var(--faint) }
.chart .lost { fill: var(--lost) } .chart .taken { fill: var(--taken) } .chart .up { fill: var(--up) }
.chart .idle { fill: var(--faint) }
</style>`;

export function timelineSvg(timeline: Timeline): string {
  const chart = timelineChart(timeline);
  const bottom = TOP + Math.max(1, chart.bars.length) * ROW;
  const height = bottom + 26;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" class="chart" role="img" viewBox="0 0 ${WIDTH} ${height}"`,
    ` aria-labelledby="chart-title chart-description">`,
    `<title id="chart-title">${text(chart.title)}</title>`,
    `<desc id="chart-description">${text(`${chart.subtitle} ${chart.description}`)}</desc>`,
    STYLE,
    `<rect class="paper" width="${WIDTH}" height="${height}"/>`,
    `<text class="title" x="${PHASE_AT}" y="20">${text(chart.title)}</text>`,
    `<text x="${FIGURE_AT}" y="20" text-anchor="end">${chart.total}</text>`,
    `<text x="${PHASE_AT}" y="40">${text(beginningOf(chart.subtitle, MOST_LETTERS.subtitle))}</text>`,
    ...axis(chart, bottom),
    ...chart.bars.map((bar, row) => barSvg(bar, row, chart.endMs)),
    ...(chart.bars.length === 0
      ? [`<text x="${AXIS_AT}" y="${TOP + BAR}">${chart.note}</text>`]
      : []),
    '</svg>',
  ].join('');
}

function axis({ ticks, endMs }: TimelineChart, bottom: number): readonly string[] {
  return ticks.map(({ atMs, label }) => {
    const x = place(atMs, endMs);
    return (
      `<line class="axis" x1="${x}" y1="${TOP - 4}" x2="${x}" y2="${bottom}"/>` +
      `<text x="${x}" y="${bottom + 16}" text-anchor="middle">${label}</text>`
    );
  });
}

function barSvg(bar: Bar, row: number, endMs: number): string {
  const { phase, node, offsetMs, ranMs } = bar;
  const y = TOP + row * ROW;
  const base = y + BAR - 3;
  const x = place(offsetMs, endMs);
  const width = Math.max(LEAST_WIDTH, place(Math.min(endMs, offsetMs + ranMs), endMs) - x);
  return (
    `<text x="${PHASE_AT}" y="${base}">${phase}</text>` +
    `<text x="${SUBJECT_AT}" y="${base}">${text(beginningOf(partSubject(bar), MOST_LETTERS.subject))}</text>` +
    `<text x="${NODE_AT}" y="${base}">${text(beginningOf(node ?? '', MOST_LETTERS.node))}</text>` +
    `<rect class="${KINDS[phase]}" x="${x}" y="${y}" width="${round(width)}" height="${BAR}" rx="2"/>` +
    `<text x="${FIGURE_AT}" y="${base}" text-anchor="end">${figureOf(bar)}</text>`
  );
}

/** The colour of each phase: the owner is lost, the disk is taken, the service comes up. */
export const KINDS: Readonly<Record<Bar['phase'], 'lost' | 'taken' | 'up' | 'idle'>> = {
  wait: 'idle',
  stop: 'lost',
  detect: 'lost',
  elect: 'lost',
  decide: 'lost',
  fence: 'taken',
  mount: 'up',
  address: 'up',
  application: 'up',
  recover: 'up',
  serve: 'up',
};

function place(atMs: number, endMs: number): number {
  return round(AXIS_AT + (atMs / endMs) * (AXIS_END - AXIS_AT));
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}

function text(message: string): string {
  return message
    .replace(/[^\P{C}\n]/gu, '')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;');
}
