/** Says what a report on outages lacks, so that a short list is never mistaken for a quiet time. */
import { durationText } from '../../lib/duration.ts';
import type { OutageReport } from '../api/operator.ts';
import { localTime } from './entry.ts';

/** `askedSinceMs` is undefined if the reader has named no beginning. */
export function gapSentences(report: OutageReport, askedSinceMs?: number): readonly string[] {
  const { recordedSinceMs, dropped, unwatched, outages, sinceMs, untilMs } = report;
  if (recordedSinceMs === null) return ['It has no record yet. That begins when it first serves.'];
  const sentences: string[] = [];
  if ((askedSinceMs ?? Infinity) < recordedSinceMs || sinceMs === untilMs)
    sentences.push(`Its record begins at ${localTime(recordedSinceMs)}.`);
  const count = dropped.reduce((sum, span) => sum + span.count, 0);
  if (dropped.length > 0) {
    const until = localTime(Math.max(...dropped.map(({ endMs }) => endMs)));
    const what =
      count === 0 ? 'Times of maintenance' : count === 1 ? '1 outage' : `${count} outages`;
    const isCut = dropped.some(({ startMs, endMs }) => startMs < sinceMs || endMs > untilMs);
    const counted = isCut
      ? 'As far as their time is in doubt, it counts as unknown'
      : 'Their time still counts';
    sentences.push(`${what} up to ${until} no longer fit into its record. ${counted}.`);
  }
  const brief = outages.filter(({ parts }) => parts === null).length;
  if (brief > 0)
    sentences.push(`The record has dropped the parts and messages of ${brief} of them.`);
  const maintainedMs = unwatched.reduce(
    (sum, { startMs, endMs }) => sum + Math.min(endMs, untilMs) - Math.max(startMs, sinceMs),
    0,
  );
  if (maintainedMs > 0)
    sentences.push(
      `It was in maintenance for ${durationText(maintainedMs)}, and nothing watched whether it served.`,
    );
  return sentences;
}
