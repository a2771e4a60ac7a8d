/** Chooses the time axis for the groups' periods. It uses no DOM, so its tests need no browser. */
import type { Period } from '../../operator/explain/periods.ts';

export type Axis = Readonly<{ lengthMs: number; labels: readonly string[] }>;

const UNIT_MS = { s: 1_000, min: 60_000, h: 3_600_000, d: 86_400_000 } as const;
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
const RECENT_PERIODS = 10;

/** The shortest axis that ends now and shows the starts of the ten newest periods. It covers four weeks at most. */
export function axisFor(periods: readonly Period[], nowMs: number): Axis {
  const starts = periods.map(({ startMs }) => startMs).sort((a, b) => a - b);
  const wantedMs = nowMs - (starts.slice(-RECENT_PERIODS)[0] ?? nowMs);
  const [count, unit] = STEPS.find(([n, name]) => 4 * n * UNIT_MS[name] >= wantedMs) ?? [7, 'd'];
  const labels = [4, 3, 2, 1].map((steps) => `${steps * count} ${unit} ago`);
  return { lengthMs: 4 * count * UNIT_MS[unit], labels: [...labels, 'now'] };
}
