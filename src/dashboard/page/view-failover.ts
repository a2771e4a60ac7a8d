/** The phases of one takeover, as a table with bars. Unlike a scaled picture, it stays readable on a phone. */

import { durationText } from '../../lib/duration.ts';
import type { Timeline } from '../../operator/api/operator.ts';
import { timelineChart } from '../../operator/explain/chart/timeline-chart.ts';
import { outageSentence } from '../../operator/explain/periods.ts';
import { type Child, h, quiet } from './dom.ts';

const keyOf = ({ generation, epoch }: Timeline) => String(generation ?? epoch);

/** `timelines` belong to one group or volume. Shows the newest one unless `epoch` names another. */
export function failoverView(timelines: readonly Timeline[], epoch: string): readonly Child[] {
  const shown = timelines.find((timeline) => keyOf(timeline) === epoch) ?? timelines.at(-1);
  if (shown === undefined) return [h('p', {}, 'The history has no takeover of this group.')];
  const options = timelines.toReversed().map((timeline, at) => {
    const { reason, from, to, epoch } = timeline;
    const text = `${reason}${from === null ? ' on' : ` from ${from} to`} ${to}, epoch ${epoch}`;
    return h(
      'option',
      { value: at === 0 ? '' : keyOf(timeline), selected: timeline === shown },
      timeline.generation === undefined
        ? text
        : `recovery without ${timeline.from}, generation ${timeline.generation}`,
    );
  });
  return [
    h('select', { name: shown.group, 'aria-label': `Takeover of ${shown.group}` }, ...options),
    ...chartView(shown),
  ];
}

function chartView(timeline: Timeline): readonly Child[] {
  const chart = timelineChart(timeline);
  const rows = chart.bars.map(({ phase, node, offsetMs, durationMs }) => {
    const bar = h('div', {
      class: node === null ? 'bar hollow' : 'bar',
      role: 'img',
      title: `${node === null ? '' : `on ${node}, `}began after ${durationText(offsetMs)}`,
    });
    bar.style.marginLeft = `${(100 * offsetMs) / chart.endMs}%`;
    bar.style.width = `${(100 * durationMs) / chart.endMs}%`;
    const cells = [h('td', {}, bar), h('td', {}, durationText(durationMs))];
    return h('tr', {}, h('th', { scope: 'row' }, phase), ...cells);
  });
  // No clock places the waits of a volume on the axis, so they get a sentence and no row.
  const restMs = timeline.generation === undefined ? 0 : timeline.totalMs - chart.endMs;
  const waitingText = ` Commits, the old lease and any retries took ${durationText(restMs)} of that.`;
  const outage = outageSentence(timeline);
  return [
    h('table', { class: 'chart' }, h('tbody', {}, ...rows)),
    h(
      'p',
      {},
      h('b', {}, `${durationText(timeline.totalMs)} in all.`),
      restMs >= 1 ? quiet(waitingText) : '',
      outage === '' ? '' : ` But ${outage}.`,
    ),
  ];
}
