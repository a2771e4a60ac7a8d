/**
 * Keeps a group's past within its bound. The oldest outages lose their steps and messages first. Then they are summed
 * up by fortnight, so that the availability of a year stays right however often the group fails.
 *
 * A crash loop must not erase the failover that has caused it. So a few notable outages are the last to go.
 *
 * Nothing is dropped for its age. A leader whose clock is years ahead would otherwise erase every record.
 */
import { type Past, pack } from './packing.ts';
import type { EndedOutage, PackedPast, Sums } from './schema.ts';
import { added, isFirstStart, isPlanned, NO_SUMS, type Span, sumsOf, YEAR_MS } from './sums.ts';

export const OUTAGE_LIMIT = 100;
/** Only the newest outage may take a record beyond this. */
export const PAST_BYTES = 6 * 1_024;
const UNWATCHED_LIMIT = 24;
const LONGEST_KEPT = 2;
const FORTNIGHT_MS = 14 * 86_400_000;
/** More than a year. */
const DROPPED_LIMIT = 28;

export const NO_PAST: PackedPast = pack({ outages: [], unwatched: [], dropped: [] });

export function packWithinBound(whole: Past): PackedPast {
  const notable = notableIn(whole.outages);
  const isOrdinary = ({ index }: EndedOutage) => !notable.includes(index);
  let past = whole;
  while (past.unwatched.length > UNWATCHED_LIMIT) past = withoutOldestMaintenance(past);
  if (past.outages.length > OUTAGE_LIMIT) past = withoutOldest(past, isOrdinary) ?? past;
  for (;;) {
    const packed = pack(past);
    if (bytesOf(packed) <= PAST_BYTES) return packed;
    const smaller =
      lessOf(past, isOrdinary) ?? lessOf(past, (outage) => outage !== past.outages.at(-1));
    if (smaller === null) return packed;
    past = smaller;
  }
}

/** By their `index`: the newest outage, the last takeover, the last failover, and the longest failures of the year. */
function notableIn(outages: readonly EndedOutage[]): readonly (number | undefined)[] {
  const newest = outages.at(-1);
  const sinceMs = (newest?.endMs ?? 0) - YEAR_MS;
  const failures = outages.filter((outage) => !isPlanned(outage) && outage.endMs > sinceMs);
  const knownMs = ({ knownFromMs, endMs }: EndedOutage) => endMs - knownFromMs;
  const isTakeover = ({ takeovers }: EndedOutage) => takeovers > 0;
  return [
    newest,
    outages.findLast(isTakeover),
    failures.findLast(isTakeover),
    ...failures.toSorted((a, b) => knownMs(a) - knownMs(b)).slice(-LONGEST_KEPT),
  ].map((outage) => outage?.index);
}

type Choice = (outage: EndedOutage) => boolean;

/** Null: nothing of the chosen outages is left. */
function lessOf(past: Past, mayGo: Choice): Past | null {
  return withoutOldestSteps(past, mayGo) ?? withoutOldest(past, mayGo);
}

export function bytesOf({ packed, detail }: PackedPast): number {
  return packed.length + detail.length;
}

function withoutOldestSteps(past: Past, mayGo: Choice): Past | null {
  const at = past.outages.findIndex((outage) => outage.stages.length > 0 && mayGo(outage));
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

function withoutOldest(past: Past, mayGo: Choice): Past | null {
  const oldest = past.outages.find(mayGo);
  if (oldest === undefined) return null;
  const outages = past.outages.filter((outage) => outage !== oldest);
  if (isFirstStart(oldest)) return { ...past, outages };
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
