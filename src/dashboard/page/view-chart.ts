/** The parts of an outage or of a volume's recovery, as a table with bars. Unlike a scaled picture, it stays readable on a phone. */

import { durationText } from '../../lib/duration.ts';
import {
  type Bar,
  figureOf,
  type TimelineChart,
} from '../../operator/explain/chart/timeline-chart.ts';
import { partSubject } from '../../operator/explain/outage.ts';
import { type Child, h, quiet } from './dom.ts';

export type Charted = Readonly<{ key: string; label: string; chart(): TimelineChart }>;

/** `all` belong to the group or volume `name`, oldest first. Shows the newest one unless `chosen` is the key of another. */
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
    h('table', { class: 'chart' }, h('tbody', {}, ...bars.map((bar) => barRow(bar, endMs)))),
    h('p', { class: 'total' }, h('b', {}, total), ' ', quiet(note)),
  ];
}

function barRow(part: Bar, endMs: number): Child {
  const { phase, node, resource, offsetMs, durationMs, hasFailed } = part;
  const bar = h('div', {
    class: phase === 'wait' ? 'bar hollow' : hasFailed ? 'bar failed' : 'bar',
    role: 'img',
    title: `${node === null ? '' : `on ${node}, `}began after ${durationText(offsetMs)}`,
  });
  bar.style.marginLeft = `${(100 * offsetMs) / endMs}%`;
  bar.style.width = `${(100 * durationMs) / endMs}%`;
  // An operator looks for the name of a resource, and not for its phase.
  const [first, second] =
    resource === undefined ? [phase, partSubject(part)] : [partSubject(part), phase];
  return h(
    'tr',
    {},
    h('th', { scope: 'row' }, first, ' ', quiet(second)),
    h('td', {}, bar),
    h('td', {}, figureOf(part)),
  );
}
