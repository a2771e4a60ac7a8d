/** Adds outages up. Planned, unplanned and unknown time are always apart. */
import { isPlannedCause } from '../../lib/outage.ts';
import type { EndedOutage, OpenOutage, Sums } from './schema.ts';

export type Span = Readonly<{ startMs: number; endMs: number }>;

export const YEAR_MS = 366 * 86_400_000;

export const NO_SUMS: Sums = {
  planned: 0,
  unplanned: 0,
  possible: 0,
  plannedMs: 0,
  unplannedMs: 0,
  unknownMs: 0,
};

/** A plan covers one stop and one start. If anything fails, the whole outage is unplanned. */
export function isPlanned({ cause, setback }: Pick<OpenOutage, 'cause' | 'setback'>): boolean {
  return isPlannedCause(cause) && setback === undefined;
}

/** A first start interrupts nothing. The record keeps it only for its steps. */
export function isFirstStart(outage: OpenOutage): boolean {
  return outage.cause.kind === 'start' && isPlanned(outage);
}

export function overlapMs(a: Span, b: Span): number {
  return Math.max(0, Math.min(a.endMs, b.endMs) - Math.max(a.startMs, b.startMs));
}

/** The share of one outage in the time `within`. */
export function sumsOf(outage: Omit<EndedOutage, 'to' | 'index'>, within: Span = outage): Sums {
  if (isFirstStart(outage)) return NO_SUMS;
  const { startMs, knownFromMs, endMs } = outage;
  const unknownMs = overlapMs({ startMs, endMs: knownFromMs }, within);
  const knownMs = overlapMs({ startMs: knownFromMs, endMs }, within);
  if (knownFromMs === endMs && startMs < endMs) return { ...NO_SUMS, possible: 1, unknownMs };
  if (isPlanned(outage)) return { ...NO_SUMS, planned: 1, plannedMs: knownMs, unknownMs };
  return { ...NO_SUMS, unplanned: 1, unplannedMs: knownMs, unknownMs };
}

/** `a + times × b` */
export function added(a: Sums, b: Sums, times = 1): Sums {
  return {
    planned: a.planned + times * b.planned,
    unplanned: a.unplanned + times * b.unplanned,
    possible: a.possible + times * b.possible,
    plannedMs: a.plannedMs + times * b.plannedMs,
    unplannedMs: a.unplannedMs + times * b.unplannedMs,
    unknownMs: a.unknownMs + times * b.unknownMs,
  };
}
