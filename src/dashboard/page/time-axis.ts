/** Chooses the time axis, and finds the owners between the outages. It uses no DOM, so its tests need no browser. */
import { UNIT_MS } from '../../lib/duration.ts';
import type { OutageReport } from '../../operator/api/operator.ts';

export type Axis = Readonly<{ lengthMs: number; labels: readonly string[] }>;

/** Each axis has four steps of this size. */
const STEPS = [
  [5, 's'],
  [10, 's'],
  [30, 's'],
  [1, 'min'],
  [5, 'min'],
  [15, 'min'],
  [1, 'h'],
  [6, 'h'],
  [1, 'd'],
  [7, 'd'],
] as const;
const RECENT_CHANGES = 10;

/**
 * The shortest axis that ends now and shows the ten newest changes. It covers four weeks at most.
 * `agesMs` says how long ago each service and each outage began.
 */
export function axisFor(agesMs: readonly number[]): Axis {
  const wantedMs = Math.max(0, ...agesMs.toSorted((a, b) => a - b).slice(0, RECENT_CHANGES));
  const [count, unit] = STEPS.find(([n, name]) => 4 * n * UNIT_MS[name] >= wantedMs) ?? [7, 'd'];
  const labels = [4, 3, 2, 1].map((steps) => `${steps * count} ${unit} ago`);
  return { lengthMs: 4 * count * UNIT_MS[unit], labels: [...labels, 'now'] };
}

/** `endMs` is null while the node serves. */
export type Service = Readonly<{ owner: string; startMs: number; endMs: number | null }>;

/** Oldest first. Where the record has dropped outages, it does not know the owners either. */
export function servicesOf(report: OutageReport): readonly Service[] {
  const { outages, dropped, sinceMs, recordedSinceMs, owner } = report;
  if (recordedSinceMs === null) return [];
  const services: Service[] = [];
  let startMs = Math.max(
    sinceMs,
    ...dropped.flatMap(({ endMs, count }) => (count > 0 ? endMs : [])),
  );
  for (const outage of outages) {
    if (outage.from !== null && outage.startMs > startMs)
      services.push({ owner: outage.from, startMs, endMs: outage.startMs });
    if (outage.endMs === null) return services;
    startMs = outage.endMs;
  }
  return owner === null ? services : [...services, { owner, startMs, endMs: null }];
}
