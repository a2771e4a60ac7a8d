/**
 * The times for which the page may ask for a group's outages. The server takes no other, so browsers can share answers.
 */
import { UNIT_MS } from '../../lib/duration.ts';
import type { Outage, OutageReport } from '../../operator/api/operator.ts';

/** A year has no length here, so that it is the daemon's own, as in `holdfast history --outages`. */
export const PERIODS = {
  day: { label: 'the last day', lengthMs: UNIT_MS.d },
  month: { label: 'the last 30 days', lengthMs: 30 * UNIT_MS.d },
  year: { label: 'the last year', lengthMs: undefined },
} as const;
export type Period = keyof typeof PERIODS;

/** What an open group shows. `firstStart` is the chart of a group that has had no outage. */
export type OutageDetails = OutageReport & Readonly<{ firstStart?: Outage | undefined }>;
