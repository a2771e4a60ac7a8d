/** The phases of one takeover, as a table with bars. Unlike a scaled picture, it stays readable on a phone. */

import { durationText } from '../../../lib/duration.ts';
import type { Timeline } from '../../api/operator.ts';
import { timelineChart } from '../../explain/chart/timeline-chart.ts';
import { type Child, h } from './dom.ts';

const keyOf = ({ generation, epoch }: Timeline) => String(generation ?? epoch);

/** `timelines` belong to one group or volume. Shows the newest one unless `epoch` names another. */
export function failoverView(timelines: readonly Timeline[], epoch: string): readonly Child[] {
  const shown = timelines.find((one) => keyOf(one) === epoch) ?? timelines.at(-1);
  if (shown === undefined) return [h('p', {}, 'The history has no takeover of this group.')];
  const options = timelines.toReversed().map((one, at) => {
    const words = `${one.reason}${one.from === null ? ' on' : ` from ${one.from} to`} ${one.to}, epoch ${one.epoch}`;
    return h(
      'option',
      { value: at === 0 ? '' : keyOf(one), selected: one === shown },
      one.generation === undefined
        ? words
        : `recovery without ${one.from}, generation ${one.generation}`,
    );
  });
  const { bars, endMs } = timelineChart(shown);
  const row = (name: string, bar: Child, ms: number) =>
    h('tr', {}, h('th', { scope: 'row' }, name), h('td', {}, bar), h('td', {}, durationText(ms)));
  const rows = bars.map(({ phase, node, offsetMs, durationMs }) => {
    const bar = h('div', {
      class: 'bar',
      role: 'img',
      title: `on ${node}, began after ${durationText(offsetMs)}`,
    });
    bar.style.marginLeft = `${(100 * offsetMs) / endMs}%`;
    bar.style.width = `${(100 * durationMs) / endMs}%`;
    return row(phase, bar, durationMs);
  });
  // Most of this is the wait for the lease of the previous owner.
  let [waitedMs, untilMs] = [0, 0];
  for (const { offsetMs, durationMs } of bars) {
    waitedMs += Math.max(0, offsetMs - untilMs);
    untilMs = Math.max(untilMs, offsetMs + durationMs);
  }
  if (shown.generation !== undefined) waitedMs += shown.totalMs - endMs;
  if (waitedMs > endMs / 10) rows.push(row('waiting', '', waitedMs));
  return [
    h('select', { name: shown.group, 'aria-label': `Takeover of ${shown.group}` }, ...options),
    h('table', { class: 'chart' }, h('tbody', {}, ...rows, row('in all', '', shown.totalMs))),
  ];
}
