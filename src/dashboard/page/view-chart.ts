/**
 * The parts of an outage or of a volume's recovery, as a table with bars. Unlike a scaled picture, it stays readable on
 * a phone.
 */

import { durationText } from '../../lib/duration.ts';
import {
  type Bar,
  figureOf,
  type TimelineChart,
} from '../../operator/explain/chart/timeline-chart.ts';
import { partSubject } from '../../operator/explain/outage.ts';
import { type Child, h, quiet } from './dom.ts';

export type Charted = Readonly<{ key: string; label: string; chart(): TimelineChart }>;

/**
 * `all` belong to the group or volume `name`, oldest first. Shows the newest one unless `chosen` is the key of another.
 */
export function chartsView(
  name: string,
  all: readonly Charted[],
  chosen: string,
): readonly Child[] {
  const shown = all.find(({ key }) => key === chosen) ?? all.at(-1);
  if (shown === undefined) return [];
  const options = all
    .toReversed()
    .map((each, at) =>
      h('option', { value: at === 0 ? '' : each.key, selected: each === shown }, each.label),
    );
  const { bars, endMs, total, note } = shown.chart();
  return [
    h('select', { name, 'data-choice': 'chart', 'aria-label': `Chart of ${name}` }, ...options),
    h('p', { class: 'total' }, h('b', {}, total), ' ', quiet(note)),
    h('table', { class: 'chart' }, ...byNode(bars).map((run) => runView(run, endMs))),
  ];
}

type Run = Readonly<{ node: string | null; bars: Bar[] }>;

/** A run ends where another node begins to work on a resource. */
function byNode(bars: readonly Bar[]): readonly Run[] {
  const runs: Run[] = [];
  for (const bar of bars) {
    const run = runs.at(-1);
    const node = bar.resource === undefined ? null : bar.node;
    if (run === undefined || (node !== null && node !== run.node)) runs.push({ node, bars: [bar] });
    else run.bars.push(bar);
  }
  return runs;
}

function runView({ node, bars }: Run, endMs: number): Child {
  const heading = h('th', { class: 'on-node', scope: 'rowgroup', colspan: '3' }, `on ${node}`);
  const rows = bars.map((bar) => barRow(bar, endMs));
  return h('tbody', {}, node === null ? '' : h('tr', {}, heading), ...rows);
}

/** An operator looks for the name of a resource first, and then for its phase. */
function labelOf(part: Bar): readonly Child[] {
  const { phase, resource, waitsFor } = part;
  const subject = partSubject(part);
  if (resource !== undefined) return [subject, ' ', quiet(phase)];
  const isSentence = waitsFor === 'unknown' || waitsFor === 'operator' || waitsFor === 'retries';
  return isSentence ? [subject] : [phase, ' ', quiet(subject)];
}

function barRow(part: Bar, endMs: number): Child {
  const { phase, node, offsetMs, durationMs, hasFailed } = part;
  const bar = h('div', {
    class: phase === 'wait' ? 'bar hollow' : hasFailed ? 'bar failed' : 'bar',
    role: 'img',
    title: `${node === null ? '' : `on ${node}, `}began after ${durationText(offsetMs)}`,
  });
  bar.style.marginLeft = `${(100 * offsetMs) / endMs}%`;
  bar.style.width = `${(100 * durationMs) / endMs}%`;
  return h(
    'tr',
    {},
    h('th', { scope: 'row' }, ...labelOf(part)),
    h('td', {}, bar),
    h('td', {}, figureOf(part)),
  );
}
