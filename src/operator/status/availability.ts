/** Divides a time into served, planned, unplanned and unknown. What the record cannot place counts as unknown. */
import type { Past } from '../../cluster/outages/packing.ts';
import type { Sums } from '../../cluster/outages/schema.ts';
import { added, NO_SUMS, overlapMs, type Span, sumsOf } from '../../cluster/outages/sums.ts';
import type { Availability } from '../api/operator.ts';

/** Even an outage without a length touches the time in which it lies. */
export function touches({ startMs, endMs }: Span, time: Span): boolean {
  return startMs === endMs
    ? time.startMs <= startMs && endMs <= time.endMs
    : startMs < time.endMs && endMs > time.startMs;
}

export function availabilityOf({ outages, unwatched, dropped }: Past, time: Span): Availability {
  const inTime = outages.filter((outage) => touches(outage, time));
  const maintenance = unwatched.map((span) => {
    const part = {
      startMs: Math.max(span.startMs, time.startMs),
      endMs: Math.min(span.endMs, time.endMs),
    };
    const downMs = inTime.reduce((sum, outage) => sum + overlapMs(outage, part), 0);
    return unknownFor(Math.max(0, overlapMs(span, time) - downMs));
  });
  const sums = [
    ...inTime.map((outage) => sumsOf(outage, time)),
    ...dropped.map((summed) => shareOf(summed, time)),
    ...maintenance,
  ].reduce((total, each) => added(total, each), NO_SUMS);
  // After a clock was set back, two outages may claim the same time.
  const wholeMs = time.endMs - time.startMs;
  const unplannedMs = Math.min(sums.unplannedMs, wholeMs);
  const plannedMs = Math.min(sums.plannedMs, wholeMs - unplannedMs);
  const unknownMs = Math.min(sums.unknownMs, wholeMs - unplannedMs - plannedMs);
  const servedMs = wholeMs - unplannedMs - plannedMs - unknownMs;
  return { servedMs, ...sums, plannedMs, unplannedMs, unknownMs };
}

const unknownFor = (unknownMs: number): Sums => ({ ...NO_SUMS, unknownMs });

/** If the time cuts through dropped outages, all of them may lie within it. */
function shareOf(summed: Span & Sums, time: Span): Sums {
  if (time.startMs <= summed.startMs && summed.endMs <= time.endMs) return summed;
  const downMs = summed.plannedMs + summed.unplannedMs + summed.unknownMs;
  return unknownFor(Math.min(downMs, overlapMs(summed, time)));
}
