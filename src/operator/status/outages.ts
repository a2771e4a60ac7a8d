/** Reads a group's record of outages for the operators, and adds what the log cannot know yet. */
import { beginOutage, stageOf, withStart } from '../../cluster/outages/course.ts';
import { blocked, firstStart, lastServedMs } from '../../cluster/outages/follow.ts';
import { unpack } from '../../cluster/outages/packing.ts';
import { recordOf } from '../../cluster/outages/records.ts';
import type { Cause, EndedOutage, OpenOutage, OutageRecord } from '../../cluster/outages/schema.ts';
import { isFirstStart, isPlanned } from '../../cluster/outages/sums.ts';
import type { ClusterState, HistoryEntry } from '../../cluster/state.ts';
import { onceForEach } from '../../lib/map.ts';
import type {
  GroupStatus,
  HistoryLine,
  Outage,
  OutageReport,
  OutageSummary,
} from '../api/operator.ts';
import { isBlocked, servesClients } from '../explain/problem-line.ts';
import { availabilityOf, touches } from './availability.ts';
import { partsOf } from './outage-parts.ts';

export const YEAR_MS = 366 * 86_400_000;

/** An open outage ends now, for the time being. */
export type KnownOutage = EndedOutage & { readonly isOpen?: true };

/** Oldest first. */
export function outagesIn(record: OutageRecord | null, nowMs: number): readonly KnownOutage[] {
  return record === null ? [] : [...unpack(record.past).outages, ...openIn(record, nowMs)];
}

function openIn({ present }: OutageRecord, nowMs: number): readonly KnownOutage[] {
  if (present.kind === 'served') return [];
  const { outage } = present;
  // The clock of this node may be behind the leader's.
  const endMs = Math.max(nowMs, outage.knownFromMs, outage.stages.at(-1)?.atMs ?? 0);
  return [{ ...outage, endMs, to: null, index: Infinity, isOpen: true }];
}

export function summaryOf(outage: KnownOutage): OutageSummary {
  const { startMs, knownFromMs, endMs, from, to, epoch, takeovers, cause, setback } = outage;
  return {
    startMs,
    endMs: outage.isOpen ? null : endMs,
    unknownMs: knownFromMs - startMs,
    knownMs: endMs - knownFromMs,
    isPlanned: isPlanned(outage),
    from,
    to,
    epoch,
    index: outage.isOpen ? null : outage.index,
    takeovers,
    cause,
    setback,
  };
}

export function withParts(outage: KnownOutage): Outage {
  return { ...summaryOf(outage), parts: partsOf(outage, outage.endMs) };
}

/** What this node sees of the group now. */
export type Seen = Readonly<{ group: GroupStatus; isQuorate: boolean; nowMs: number }>;

export type OutageQuestion = Readonly<{
  sinceMs?: number | undefined;
  untilMs?: number | undefined;
  node?: string | undefined;
  limit: number;
}>;

export function outageReport(
  committed: OutageRecord | null,
  seen: Seen,
  { sinceMs, untilMs, node, limit }: OutageQuestion,
): OutageReport {
  const { group, nowMs } = seen;
  const record = withPresent(committed, seen);
  const past = record ? unpack(record.past) : { outages: [], unwatched: [], dropped: [] };
  const open = record === null || stillServes(record, seen) ? [] : openIn(record, nowMs);
  const all: readonly KnownOutage[] = [...past.outages, ...open];
  // An outage that has just ended counts, even if the clock of this node is a little behind.
  const latestMs = Math.min(untilMs ?? Infinity, Math.max(nowMs, all.at(-1)?.endMs ?? 0));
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
    outages: listed.slice(-limit).map(withParts),
    omitted: Math.max(0, listed.length - limit),
    dropped: dropped.map(({ startMs, endMs, planned, unplanned }) => {
      return { startMs, endMs, count: planned + unplanned };
    }),
    unwatched,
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

/** The log has no entry while a group is interrupted within its epoch, while the nodes refuse it, or without a majority. */
function withPresent(record: OutageRecord | null, seen: Seen): OutageRecord | null {
  const { group, isQuorate, nowMs } = seen;
  const isRefused = isQuorate && isBlocked(group);
  const waitedMs = Math.round(group.wait?.lastedMs ?? 0);
  if (record === null)
    return isRefused ? blocked(firstStart(nowMs - waitedMs, 0), waitedMs, 0) : null;
  const { present } = record;
  if (present.kind === 'down')
    return isRefused ? blocked({ ...record, present }, waitedMs, 0) : record;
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
  if (stalled !== undefined)
    return { kind: stalled === 'storage' ? 'storage' : 'network', node, detail: '' };
  if (isPlanned && isQuorate) return { kind: edit ? 'change' : 'restart', node, detail: '' };
  return { kind: 'other', node, detail: why };
}

/** These lines end an outage. */
const ENDS: readonly HistoryEntry['event'][] = ['serving', 'resumed'];

/** Adds its outage to a line that has just been written, if it ends one or belongs to the open one. */
export function newLine(state: ClusterState, entry: HistoryEntry): HistoryLine {
  const { group, event, atMs } = entry;
  const record = group === null ? null : recordOf(state, group);
  if (record === null || atMs === undefined) return entry;
  if (ENDS.includes(event)) return withItsOutage(entry, unpack(record.past).outages);
  const [open] = event === 'assigned' || event === 'takeover-failed' ? openIn(record, atMs) : [];
  return open === undefined ? entry : { ...entry, outage: summaryOf(open) };
}

/** The history, with its outage on each line that has ended one. */
export const historyLines = onceForEach((state: ClusterState): readonly HistoryLine[] => {
  const outages = new Map<string, readonly EndedOutage[]>();
  return state.history.map((entry) => {
    if (entry.group === null || !ENDS.includes(entry.event)) return entry;
    const ended = outages.getOrInsertComputed(entry.group, (group) =>
      outagesIn(recordOf(state, group), 0),
    );
    return withItsOutage(entry, ended);
  });
});

function withItsOutage(entry: HistoryEntry, outages: readonly EndedOutage[]): HistoryLine {
  const outage = outages.findLast(({ index }) => index === entry.index);
  return outage === undefined ? entry : { ...entry, outage: summaryOf(outage) };
}
