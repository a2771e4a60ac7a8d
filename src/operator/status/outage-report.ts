/** Answers `holdfast history --outages`: cuts a group's record to a time, and adds what the log cannot know yet. */

import { lastServedMs } from '../../cluster/outages/beginning.ts';
import { beginOutage, stageOf, withStart } from '../../cluster/outages/course.ts';
import { firstStart, judgeWait } from '../../cluster/outages/follow.ts';
import { unpack } from '../../cluster/outages/packing.ts';
import type { Cause, OpenOutage, OutageRecord } from '../../cluster/outages/schema.ts';
import { isFirstStart, isPlanned, YEAR_MS } from '../../cluster/outages/sums.ts';
import type { GroupStatus, OutageReport } from '../api/operator.ts';
import { isBlocked, servesClients } from '../explain/problem-line.ts';
import { availabilityOf, touches } from './availability.ts';
import { type KnownOutage, openIn, withParts } from './outages.ts';

/** An outage that has just ended counts, even if the clock of this node is this far behind the leader's. */
const CLOCK_SLACK_MS = 60_000;

/** What this node sees of the group now. */
export type Seen = Readonly<{ group: GroupStatus; isQuorate: boolean; nowMs: number }>;

export type OutageQuestion = Readonly<{
  sinceMs?: number | undefined;
  untilMs?: number | undefined;
  node?: string | undefined;
}>;

/** A report with all its outages. Only those that the answer keeps are worth dividing into parts. */
type Draft = Omit<OutageReport, 'outages' | 'omitted'> & {
  readonly outages: readonly KnownOutage[];
};

export function draftReport(
  committed: OutageRecord | null,
  seen: Seen,
  { sinceMs, untilMs, node }: OutageQuestion,
): Draft {
  const { group, nowMs } = seen;
  const record = withPresent(committed, seen);
  const past = record ? unpack(record.past) : { outages: [], unwatched: [], dropped: [] };
  const open = record === null || stillServes(record, seen) ? [] : openIn(record, nowMs);
  const all: readonly KnownOutage[] = [...past.outages, ...open];
  const newestMs = Math.min(all.at(-1)?.endMs ?? 0, nowMs + CLOCK_SLACK_MS);
  const latestMs = Math.min(untilMs ?? Infinity, Math.max(nowMs, newestMs));
  const isStarting = open.some(isFirstStart);
  const recordedMs = record === null || isStarting ? null : record.sinceMs;
  const firstMs = Math.max(sinceMs ?? Math.min(latestMs, nowMs) - YEAR_MS, recordedMs ?? latestMs);
  const time = { startMs: firstMs, endMs: Math.max(firstMs, latestMs) };
  const inTime = <S extends typeof time>(spans: readonly S[]) =>
    firstMs > latestMs ? [] : spans.filter((span) => touches(span, time));
  const maintained = record?.unwatchedSinceMs;
  const unwatched = inTime([
    ...past.unwatched,
    ...(maintained === undefined
      ? []
      : [{ startMs: maintained, endMs: Math.max(maintained, nowMs) }]),
  ]);
  const [outages, dropped] = [inTime(all), inTime(past.dropped)];
  const listed = outages.filter(
    (outage) => !isFirstStart(outage) && (node === undefined || nodesOf(outage).includes(node)),
  );
  return {
    group: group.group,
    sinceMs: time.startMs,
    untilMs: time.endMs,
    recordedSinceMs: recordedMs,
    owner: servesClients(group) ? group.owner : null,
    availability: availabilityOf({ outages, unwatched, dropped }, time),
    outages: listed,
    dropped: dropped.map(({ startMs, endMs, planned, unplanned, possible }) => {
      return { startMs, endMs, count: planned + unplanned + possible };
    }),
    unwatched,
  };
}

/** Returns the function that finishes each draft, so that all reports together have the newest `limit` outages. */
export function finisherOf(
  drafts: readonly Draft[],
  limit: number,
): (draft: Draft) => OutageReport {
  const all = drafts.flatMap(({ outages }) => outages.slice(-limit));
  const kept = new Set(all.sort((a, b) => a.startMs - b.startMs).slice(-limit));
  return (draft) => {
    const outages = draft.outages.filter((outage) => kept.has(outage)).map(withParts);
    return { ...draft, outages, omitted: draft.outages.length - outages.length };
  };
}

function nodesOf({ from, to, cause, setback }: KnownOutage) {
  return [from, to, cause.node, setback?.node];
}

/** The owner was told to stop, and serves on while it flushes. */
function stillServes({ present }: OutageRecord, { group }: Seen): boolean {
  if (present.kind === 'served' || !servesClients(group)) return false;
  const { outage } = present;
  return isPlanned(outage) && outage.takeovers === 0 && stageOf(outage) === 'stop';
}

/**
 * The log has no entry while a group is interrupted within its epoch, while the nodes refuse it, or without a majority.
 */
function withPresent(record: OutageRecord | null, seen: Seen): OutageRecord | null {
  const { group, isQuorate, nowMs } = seen;
  const waited = isQuorate ? group.wait : undefined;
  const now = { atMs: nowMs, index: 0, waited };
  if (record === null) {
    const isRefused = waited !== undefined && isBlocked(group);
    return isRefused ? judgeWait(firstStart(nowMs - Math.round(waited.lastedMs), 0), now) : null;
  }
  const { present } = record;
  if (present.kind === 'down')
    return isFirstStart(present.outage) ? record : judgeWait({ ...record, present }, now);
  if (servesClients(group)) return record;
  const { owner: from, epoch, sinceMs } = present;
  const startMs = Math.round(
    typeof group.unservedMs === 'number'
      ? Math.max(sinceMs, nowMs - group.unservedMs)
      : lastServedMs(present, nowMs),
  );
  const isKnown = isQuorate && typeof group.unservedMs === 'number';
  const begun = beginOutage({ atMs: startMs, from, epoch, cause: presentCause(seen, from) });
  const outage: OpenOutage = withStart(
    begun,
    startMs,
    isKnown ? startMs : Math.max(startMs, nowMs),
  );
  return { ...record, present: { kind: 'down', outage, earliestMs: sinceMs, isOrdered: false } };
}

function presentCause({ group, isQuorate }: Seen, node: string): Cause {
  const { isPlanned, edit, stalled, why } = group;
  if (!isQuorate) return { kind: 'other', node: null, detail: why };
  if (stalled !== undefined)
    return { kind: stalled === 'storage' ? 'storage' : 'network', node, detail: '' };
  if (isPlanned) return { kind: edit ? 'change' : 'restart', node, detail: '' };
  return { kind: 'other', node, detail: why };
}
