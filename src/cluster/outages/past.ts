/** Changes the ended part of a group's record, and keeps its totals in step. */
import { packWithinBound } from './bound.ts';
import { withStart } from './course.ts';
import { type Past, unpack } from './packing.ts';
import type { EndedOutage, OpenOutage, OutageRecord } from './schema.ts';
import { added, isFirstStart, sumsOf } from './sums.ts';

export function withPast(record: OutageRecord, change: (past: Past) => Past): OutageRecord {
  return { ...record, past: packWithinBound(change(unpack(record.past))) };
}

/** Adds the newest outage. The clock of a new leader may be behind. */
export function withEnded(
  record: OutageRecord,
  outage: OpenOutage,
  end: Pick<EndedOutage, 'endMs' | 'to' | 'index'>,
): OutageRecord {
  const ended = { ...outage, ...end, endMs: Math.max(end.endMs, outage.knownFromMs) };
  const after = withPast(record, (past) => ({ ...past, outages: [...past.outages, ended] }));
  if (isFirstStart(ended)) return { ...after, sinceMs: ended.endMs };
  return { ...after, totals: added(record.totals, sumsOf(ended)) };
}

/** Adds an outage that was reported after later ones. It gets the time that the others leave before `untilMs`. */
export function withInserted(record: OutageRecord, late: EndedOutage, untilMs: number) {
  const { outages } = unpack(record.past);
  const middleMs = (late.startMs + late.endMs) / 2;
  const at = outages.findLastIndex(({ startMs }) => startMs <= middleMs) + 1;
  const startMs = Math.max(late.startMs, outages[at - 1]?.endMs ?? record.sinceMs);
  const endMs = Math.min(late.endMs, outages[at]?.startMs ?? untilMs);
  if (endMs < startMs || (endMs === startMs && late.endMs > late.startMs)) return record;
  const knownFromMs = Math.min(Math.max(late.knownFromMs, startMs), endMs);
  const fitted = { ...late, ...withStart(late, startMs, knownFromMs), endMs };
  const after = withPast(record, (past) => ({
    ...past,
    outages: outages.toSpliced(at, 0, fitted),
  }));
  return { ...after, totals: added(record.totals, sumsOf(fitted)) };
}

/** Amends the newest ended outage that `matches`, if the record still has it. */
export function withAmended(
  record: OutageRecord,
  matches: (outage: EndedOutage) => boolean,
  amend: (outage: EndedOutage) => EndedOutage,
): OutageRecord {
  const past = unpack(record.past);
  const at = past.outages.findLastIndex(matches);
  const before = past.outages[at];
  if (before === undefined) return record;
  const after = amend(before);
  return {
    ...record,
    totals: added(added(record.totals, sumsOf(before), -1), sumsOf(after)),
    past: packWithinBound({ ...past, outages: past.outages.with(at, after) }),
  };
}
