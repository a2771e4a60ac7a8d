/**
 * Finds when an outage began: at the last moment at which the group is known to have served.
 *
 * The entry that ends a service says when that was (`unservedMs`). If its proposer did not know, another node may add
 * it (`last-served`). If none does, the outage began at an *unknown* time between the leader's last `still-served` and
 * that entry.
 */
import type { Millis } from '../../lib/ids.ts';
import { isPlannedCause } from '../../lib/outage.ts';
import { shortened } from '../../lib/shortened.ts';
import { beginOutage, LONGEST_DETAIL, withStage, withStart } from './course.ts';
import { changed, type Down, type DownRecord, type Happening } from './happening.ts';
import { withAmended, withInserted } from './past.ts';
import type { Cause, OpenOutage, OutageRecord, Present } from './schema.ts';
import { isPlanned } from './sums.ts';

/** The owner's date of a planned stop is late by the time that its report has travelled. */
const REPORT_MARGIN_MS: Millis = 250;

/** `served -> down`, or a better date for the open outage. */
export function interrupted(before: OutageRecord, entry: Happening): DownRecord {
  const record = asOwnerSaw(before, entry);
  const { present } = record;
  if (present.kind === 'down')
    return changed({ ...record, present }, { outage: redated(present, entry) });
  const { atMs, event } = entry;
  const by = event === 'released' && present.order ? `, by ${present.order.detail}` : '';
  const said = { ...entry.cause, detail: shortened(entry.cause.detail + by, LONGEST_DETAIL) };
  // A release that comes with a date has found the group out of service already.
  const isLate = event === 'released' && entry.unservedMs !== undefined;
  const cause: Cause = isLate
    ? { ...said, kind: 'other', detail: `released by ${said.detail}` }
    : said;
  // A clock may have been set back.
  const earliestMs = present.sinceMs <= atMs ? present.sinceMs : 0;
  const begun = beginOutage({ atMs, from: present.owner, epoch: present.epoch, cause });
  const unservedMs = entry.unservedMs ?? (entry.unservedMs === null ? null : undatedMs(entry));
  const outage =
    unservedMs === null
      ? withStart(begun, lastServedMs(present, atMs), atMs)
      : withStart(begun, Math.max(earliestMs, Math.round(atMs - unservedMs)));
  const isOrdered = isPlannedCause(cause) && event !== 'assigned';
  const release = isLate && { release: { cause: said, atMs } };
  return { ...record, present: { kind: 'down', outage, earliestMs, isOrdered, ...release } };
}

/** The leader's news of the owner may be a heartbeat old. An owner that was well until it stopped knows better. */
function asOwnerSaw(
  record: OutageRecord,
  { event, epoch, clean, account }: Happening,
): OutageRecord {
  const { present } = record;
  if (present.kind === 'served' || present.release === undefined) return record;
  const { release, outage, earliestMs } = present;
  const wasWell =
    event === 'stopped' && clean === true && account?.cause === null && !account.suspicion;
  if (!wasWell || epoch !== outage.epoch || outage.takeovers > 0 || outage.cause.kind !== 'other')
    return record;
  const planned = withStage(beginOutage({ ...outage, ...release }), 'stop', release.atMs);
  return { ...record, present: { kind: 'down', outage: planned, earliestMs, isOrdered: true } };
}

/** The last moment before `atMs` at which the log knows the group to have served. */
export function lastServedMs(
  { sinceMs, confirmedMs = 0 }: Extract<Present, { kind: 'served' }>,
  atMs: number,
): number {
  return Math.min(atMs, Math.max(sinceMs, confirmedMs));
}

/**
 * After an ordinary release, the owner still serves. An assignment below `OUTAGE_LEVEL` says how long the detection
 * took. Any other entry lacks its date because the cluster was recovered or restored, so nothing is known.
 */
function undatedMs({ event, timings }: Happening): Millis | null {
  if (event === 'released') return 0;
  const phases = timings.filter(({ phase }) => phase === 'detect' || phase === 'elect');
  return phases.length === 0 ? null : phases.reduce((sum, { durationMs }) => sum + durationMs, 0);
}

/** The owner may know more than the leader: that its application had hung, or that it served on while it flushed. */
function redated({ outage, earliestMs }: Down, entry: Happening): OpenOutage {
  const { event, atMs, epoch, unservedMs } = entry;
  if (typeof unservedMs !== 'number' || outage.from === null) return outage;
  const startMs = Math.max(earliestMs, Math.round(atMs - unservedMs));
  if (outage.knownFromMs > outage.startMs) return withKnownStart(outage, startMs);
  if (startMs <= outage.startMs) return withStart(outage, startMs);
  const isOwnersWord = event === 'stopped' && entry.clean === true && epoch === outage.epoch;
  if (!isOwnersWord || outage.takeovers > 0 || !isPlanned(outage)) return outage;
  return withStart(outage, Math.max(outage.startMs, startMs - REPORT_MARGIN_MS));
}

/** Ends the doubt about an outage's beginning. */
function withKnownStart<O extends OpenOutage>(outage: O, servedMs: number): O {
  const startMs = Math.min(Math.max(outage.startMs, servedMs), outage.knownFromMs);
  return { ...outage, ...withStart(outage, startMs) };
}

/** A suspicion that has lasted until the owner stopped is an outage of its own, because that stop may be planned. */
export function suspected(record: DownRecord, entry: Happening): DownRecord {
  const { atMs, node, epoch, index, account, unservedMs } = entry;
  if (account?.suspicion === undefined || typeof unservedMs !== 'number') return record;
  const { cause, durationMs } = account.suspicion;
  const endMs = Math.round(atMs - unservedMs);
  const begun = beginOutage({ atMs: endMs - Math.round(durationMs), from: node, epoch, cause });
  const late = { ...begun, knownFromMs: endMs, endMs, to: null, index };
  const { present } = record;
  return { ...withInserted(record, late, present.outage.startMs), present };
}

/** Another node knows when an epoch last served. */
export function datedLate(
  record: OutageRecord,
  { atMs, epoch, unservedMs }: Happening,
): OutageRecord {
  if (typeof unservedMs !== 'number') return record;
  const servedMs = Math.round(atMs - unservedMs);
  const { present } = record;
  if (present.kind === 'down' && present.outage.knownFromMs > present.outage.startMs)
    return changed({ ...record, present }, { outage: withKnownStart(present.outage, servedMs) });
  const isAfter = (outage: OpenOutage) => outage.epoch > epoch && outage.takeovers > 0;
  return withAmended(record, isAfter, (outage) => withKnownStart(outage, servedMs));
}
