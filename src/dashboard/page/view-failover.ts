/** The chart of one failover, and the same figures as a table. */

import type { Timeline } from '../../api/operator.ts';
import { durationText } from '../../lib/duration.ts';
import { timelineChart, titleOf } from '../../observability/chart/timeline-chart.ts';
import { timelineSvg } from '../../observability/chart/timeline-svg.ts';
import { type Child, h, table } from './dom.ts';

/** The newest failover comes first. */
export function failoverOptions(timelines: readonly Timeline[]): readonly Child[] {
  if (timelines.length === 0) return [h('option', { value: '' }, 'none in the history')];
  return timelines
    .toReversed()
    .map((one) => h('option', { value: String(one.epoch) }, titleOf(one)));
}

export function failoverView(timeline: Timeline | undefined): readonly Child[] {
  if (timeline === undefined) return [];
  const picture = new DOMParser().parseFromString(
    timelineSvg(timeline, { standalone: false }),
    'image/svg+xml',
  ).documentElement;
  return [document.adoptNode(picture), figures(timeline)];
}

function figures(timeline: Timeline): HTMLElement {
  const { bars, description } = timelineChart(timeline);
  const head = ['Phase', 'Node', 'Began after', 'Took'];
  const rows = bars.map(({ phase, node, offsetMs, durationMs }) => {
    const cells = [node, durationText(offsetMs), durationText(durationMs)];
    return h('tr', {}, h('th', { scope: 'row' }, phase), ...cells.map((one) => h('td', {}, one)));
  });
  const summary = h('summary', {}, 'The figures');
  return h('details', {}, summary, h('p', {}, description), table(head, rows));
}
