/**
 * Keeps a group's past within its bound. The oldest outages lose their steps and messages first. Then they are summed up
 * by fortnight, so that the availability of a year stays right however often the group fails.
 *
 * Nothing is dropped for its age. A leader whose clock is years ahead would otherwise erase every record.
 */
import { type Past, pack } from './packing.ts';
import type { EndedOutage, PackedPast, Sums } from './schema.ts';
import { added, isFirstStart, NO_SUMS, type Span, sumsOf } from './sums.ts';

export const OUTAGE_LIMIT = 100;
/** Only the newest outage may take a record beyond this. */
export const PAST_BYTES = 8 * 1_024;
const UNWATCHED_LIMIT = 24;
const FORTNIGHT_MS = 14 * 86_400_000;
/** More than a year. */
const DROPPED_LIMIT = 28;

export const NO_PAST: PackedPast = pack({ outages: [], unwatched: [], dropped: [] });

export function packWithinBound(whole: Past): PackedPast {
  let past = whole;
  while (past.outages.length > OUTAGE_LIMIT) past = withoutOldestOutage(past);
  while (past.unwatched.length > UNWATCHED_LIMIT) past = withoutOldestMaintenance(past);
  for (;;) {
    const packed = pack(past);
    if (bytesOf(packed) <= PAST_BYTES || past.outages.length <= 1) return packed;
    past = withoutOldestSteps(past) ?? withoutOldestOutage(past);
  }
}

export function bytesOf({ packed, detail }: PackedPast): number {
  return packed.length + detail.length;
}

/** Null: only the newest outage has any. */
function withoutOldestSteps(past: Past): Past | null {
  const at = past.outages.slice(0, -1).findIndex(({ stages }) => stages.length > 0);
  const outage = past.outages[at];
  if (outage === undefined) return null;
  const { cause, setback } = outage;
  const brief: EndedOutage = {
    ...outage,
    cause: { ...cause, detail: '' },
    setback: setback && { ...setback, detail: '' },
    stages: [],
    steps: [],
  };
  return { ...past, outages: past.outages.with(at, brief) };
}

function withoutOldestOutage(past: Past): Past {
  const [oldest, ...outages] = past.outages;
  if (oldest === undefined || isFirstStart(oldest)) return { ...past, outages };
  return { ...past, outages, dropped: withDropped(past.dropped, oldest, sumsOf(oldest)) };
}

function withoutOldestMaintenance(past: Past): Past {
  const [oldest, ...unwatched] = past.unwatched;
  if (oldest === undefined) return past;
  const sums = { ...NO_SUMS, unknownMs: oldest.endMs - oldest.startMs };
  return { ...past, unwatched, dropped: withDropped(past.dropped, oldest, sums) };
}

type Dropped = Past['dropped'];

function withDropped(before: Dropped, { startMs, endMs }: Span, sums: Sums): Dropped {
  const fortnightOf = (ms: number) => Math.floor(ms / FORTNIGHT_MS);
  const news = { startMs, endMs, ...sums };
  const at = before.findIndex((known) => fortnightOf(known.startMs) === fortnightOf(startMs));
  const known = before[at];
  if (known !== undefined) return before.with(at, joined(known, news));
  const all = [...before, news].sort((a, b) => a.startMs - b.startMs);
  const [first, second, ...later] = all;
  return first && second && all.length > DROPPED_LIMIT ? [joined(first, second), ...later] : all;
}

function joined(a: Span & Sums, b: Span & Sums): Span & Sums {
  const span = { startMs: Math.min(a.startMs, b.startMs), endMs: Math.max(a.endMs, b.endMs) };
  return { ...span, ...added(a, b) };
}
