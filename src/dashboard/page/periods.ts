/**
 * The times for which the page may ask for a group's outages. The server takes no other, so browsers can share answers.
 */
import type { Outage, OutageReport } from '../../operator/api/operator.ts';

const DAY_MS = 86_400_000;

/** A year has no length here, so that it is the daemon's own, as in `holdfast history --outages`. */
export const PERIODS = {
  day: { label: 'the last day', lengthMs: DAY_MS },
  month: { label: 'the last 30 days', lengthMs: 30 * DAY_MS },
  year: { label: 'the last year', lengthMs: undefined },
} as const;
export type Period = keyof typeof PERIODS;

/** What an open group shows. `firstStart` is the chart of a group that has had no outage. */
export type OutageDetails = OutageReport & Readonly<{ firstStart?: Outage | undefined }>;
