/**
 * What an open group shows of its record: the figures and the list of `holdfast history --outages`, and a chart of each
 * outage.
 */
import { durationText } from '../../lib/duration.ts';
import type { Outage, OutageSummary } from '../../operator/api/operator.ts';
import { outageChart } from '../../operator/explain/chart/timeline-chart.ts';
import { localTime } from '../../operator/explain/entry.ts';
import {
  causesText,
  downText,
  isWhollyUnknown,
  kindText,
  lengthText,
  outageName,
  servedShareText,
} from '../../operator/explain/outage.ts';
import { gapSentences } from '../../operator/explain/outage-gaps.ts';
import { type Child, h, mark, quiet, type Tone } from './dom.ts';
import { type OutageDetails, PERIODS, type Period } from './periods.ts';
import type { Held } from './records.ts';
import { chartsView } from './view-chart.ts';

export function toneOfOutage(outage: OutageSummary): Tone {
  if (isWhollyUnknown(outage)) return 'unknown';
  if (!outage.isPlanned) return 'bad';
  return outage.cause.kind === 'stop' ? 'off' : 'planned';
}

export function lengthSoFar(outage: OutageSummary): string {
  if (outage.endMs !== null) return lengthText(outage);
  // "State unknown" says already what "up to" would.
  return `${isWhollyUnknown(outage) ? durationText(outage.unknownMs) : lengthText(outage)} so far`;
}

/** `4.2 s in 3 outages` */
function downView(ms: number, count: number): readonly Child[] {
  if (count === 0) return [downText(ms)];
  return [durationText(ms), quiet(` in ${count} ${count === 1 ? 'outage' : 'outages'}`)];
}

export function availabilityView(
  group: string,
  held: Held<OutageDetails>,
  period: Period,
): Child[] {
  const options = Object.entries(PERIODS).map(([value, { label }]) =>
    h('option', { value, selected: value === period }, label),
  );
  const attributes = { name: group, 'data-choice': 'period', 'aria-label': `Period of ${group}` };
  const choice = h('select', attributes, ...options);
  if (held.kind === 'missing') return [choice, h('p', {}, quiet(held.why))];
  const { availability, sinceMs, untilMs } = held.data;
  const { plannedMs, planned, unplannedMs, unplanned, unknownMs } = availability;
  const share = servedShareText(availability);
  const figures = Object.entries({
    Served: [share ?? '-'],
    Unplanned: downView(unplannedMs, unplanned),
    Planned: downView(plannedMs, planned),
    Unknown: [downText(unknownMs)],
  }).map(([name, figure]) => h('div', {}, h('dt', {}, name), h('dd', {}, ...figure)));
  const covered = `This covers ${durationText(untilMs - sinceMs)}, from ${localTime(sinceMs)}.`;
  const notes = [...(share === null ? [] : [covered]), ...gapSentences(held.data)];
  return [
    choice,
    h('dl', { class: 'availability' }, ...figures),
    h('p', { class: 'gaps' }, quiet(notes.join(' '))),
  ];
}

/** Newest first. */
export function outagesView(group: string, held: Held<OutageDetails>): Child {
  if (held.kind === 'missing') return '';
  const { outages, dropped } = held.data;
  if (outages.length === 0)
    return h('p', {}, `${dropped.length > 0 ? 'The record lists no' : 'No'} outage in this time.`);
  const items = outages
    .toReversed()
    .map((outage) =>
      h(
        'li',
        {},
        mark(toneOfOutage(outage), outageName(outage)),
        h('b', {}, lengthSoFar(outage)),
        quiet(`${localTime(outage.startMs)}, ${kindText(outage)}: ${causesText(outage)}`),
      ),
    );
  const attributes = { class: 'outage-list', tabindex: '0', 'aria-label': `Outages of ${group}` };
  return h('ol', attributes, ...items);
}

export function outageChartsView(group: string, held: Held<OutageDetails>, chosen: string) {
  if (held.kind === 'missing') return [];
  const { outages, firstStart } = held.data;
  const charted = (outage: Outage) => ({
    key: `${outage.index} ${outage.endMs}`,
    label: `${outageName(outage)}, ${localTime(outage.startMs)}`,
    chart: () => outageChart(group, outage),
  });
  return chartsView(group, (firstStart ? [firstStart] : outages).map(charted), chosen);
}
