/** Renders the outages of the groups, oldest first, and the availability of each group below them. */
import { durationText } from '../../lib/duration.ts';
import type { OutageReport } from '../../operator/api/operator.ts';
import { localTime } from '../../operator/explain/entry.ts';
import {
  causesText,
  downText,
  kindText,
  lengthText,
  outageName,
  servedShareText,
} from '../../operator/explain/outage.ts';
import { gapSentences } from '../../operator/explain/outage-gaps.ts';
import { type Cell, renderTable } from './table.ts';
import { type Lines, type Terminal, wrapped } from './terminal.ts';

const STYLES = { planned: null, unplanned: 'red', unknown: 'yellow' } as const;

export function renderOutages(
  terminal: Terminal,
  reports: readonly OutageReport[],
  sinceMs: number | undefined,
): Lines {
  if (reports.length === 0) return ['there are no groups'];
  const all = reports
    .flatMap(({ group, outages }) => outages.map((outage) => ({ group, outage })))
    .sort((a, b) => a.outage.startMs - b.outage.startMs);
  const rows = all.map(({ group, outage }): readonly Cell[] => [
    localTime(outage.startMs),
    group,
    `${lengthText(outage)}${outage.endMs === null ? ' so far' : ''}`,
    { text: kindText(outage), style: STYLES[kindText(outage)] },
    `${outageName(outage)}: ${causesText(outage)}`,
  ]);
  const omitted = reports.reduce((sum, report) => sum + report.omitted, 0);
  const notes = [
    ...(omitted > 0
      ? [`${omitted} older ones are not listed, but they count below. Raise --limit to see them.`]
      : []),
    ...reports.flatMap((report) =>
      gapSentences(report, sinceMs).map((text) => `${report.group}: ${text}`),
    ),
  ];
  const hasDropped = reports.some(({ dropped }) => dropped.length > 0);
  return [
    ...(rows.length === 0
      ? [
          hasDropped
            ? 'the record lists no outage in that time'
            : 'no outage is recorded in that time',
        ]
      : renderTable(terminal, ['BEGAN', 'GROUP', 'LENGTH', 'KIND', 'WHAT AND WHY'], rows)),
    '',
    ...renderTable(
      terminal,
      ['GROUP', 'FROM', 'FOR', 'SERVED', 'UNPLANNED', 'PLANNED', 'UNKNOWN'],
      reports.map(availabilityRow),
    ),
    ...(notes.length === 0 ? [] : ['', ...notes.flatMap((note) => wrapped(note, terminal.width))]),
  ];
}

function availabilityRow({ group, sinceMs, untilMs, availability }: OutageReport): readonly Cell[] {
  const { plannedMs, planned, unplannedMs, unplanned, unknownMs } = availability;
  const share = servedShareText(availability);
  if (share === null) return [group, '-', '-', '-', '-', '-', '-'];
  return [
    group,
    localTime(sinceMs),
    durationText(untilMs - sinceMs),
    share,
    downText(unplannedMs, unplanned),
    downText(plannedMs, planned),
    downText(unknownMs),
  ];
}
