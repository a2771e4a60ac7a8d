/** Follows the entries about one group, and writes its outages: `served <-> down`. */
import { showsDeath } from '../../lib/evidence.ts';
import type { Millis } from '../../lib/ids.ts';
import { isPlannedCause, isQueued } from '../../lib/outage.ts';
import { shortened } from '../../lib/shortened.ts';
import { datedLate, interrupted, suspected } from './beginning.ts';
import { NO_PAST } from './bound.ts';
import {
  beginOutage,
  LONGEST_DETAIL,
  stageOf,
  withDecision,
  withPhases,
  withStage,
  withSteps,
  withTrouble,
} from './course.ts';
import { changed, type DownRecord, type Happening } from './happening.ts';
import { withAmended, withEnded, withInserted } from './past.ts';
import type { Cause, OpenOutage, OutageRecord, Present, Wait } from './schema.ts';
import { isFirstStart, isPlanned, NO_SUMS } from './sums.ts';

/** If the group has no owner for longer, a planned outage has failed. */
const USUAL_WAIT_MS: Millis = 5_000;

export function newRecord(sinceMs: number, present: Present): OutageRecord {
  return { sinceMs, present, totals: NO_SUMS, past: NO_PAST };
}

/** The record of a group that has never served. */
export function firstStart(atMs: number, epoch: number): DownRecord {
  const cause = { kind: 'start', node: null, detail: '' } as const;
  const outage = withStage(beginOutage({ atMs, from: null, epoch, cause }), 'node', atMs);
  const present = { kind: 'down', outage, earliestMs: atMs, isOrdered: true } as const;
  return { ...newRecord(atMs, present), present };
}

/** A group has no record before its first assignment. */
export function follow(record: OutageRecord | null, entry: Happening): OutageRecord | null {
  const { event, atMs, epoch } = entry;
  if (record === null)
    return event === 'assigned' ? assigned(firstStart(atMs, epoch), entry) : null;
  const { present } = record;
  switch (event) {
    case 'assigned':
      return assigned(interrupted(record, entry), entry);
    case 'released':
    case 'stopped':
    case 'takeover-failed':
    case 'expired':
      // An older epoch may report its stop after the next owner has begun to serve.
      if (present.kind === 'served' && epoch < present.epoch) return record;
      return ended(suspected(interrupted(record, entry), entry), entry);
    case 'serving':
      return present.kind === 'down' ? serving({ ...record, present }, entry) : record;
    case 'resumed':
      return resumed(record, entry);
    case 'last-served':
      return datedLate(record, entry);
    case 'defined':
    case 'ordered':
      if (present.kind === 'down' || entry.by === undefined) return record;
      return {
        ...record,
        present: { ...present, change: { detail: shortened(entry.by, LONGEST_DETAIL) } },
      };
    case 'mode':
      // An operator takes charge of a group that is down.
      return present.kind === 'down'
        ? changed({ ...record, present }, { isOrdered: true })
        : record;
    default:
      return record;
  }
}

function ended(before: DownRecord, entry: Happening): OutageRecord {
  const { event, epoch, atMs, node, account, cause } = entry;
  if (epoch < before.present.outage.epoch) return before;
  if (event === 'released')
    return changed(before, { outage: withStage(before.present.outage, 'stop', atMs) });
  // A stop says nothing new about a group that was told to stop, even if it took force.
  const isNews = event !== 'stopped' || account?.cause != null || cause.kind === 'daemon-lost';
  const troubles = [isNews && cause.kind !== 'other' ? cause : [], account?.setback ?? []].flat();
  const record = troubles.reduce((known, trouble) => troubled(known, trouble, entry.index), before);
  const { outage } = record.present;
  const measured = account && node !== null ? withSteps(outage, account, node, atMs) : outage;
  const isStopped = stageOf(outage) === 'operator';
  return changed(record, { outage: isStopped ? measured : withStage(measured, 'node', atMs) });
}

/** A start that fails does not turn the days of a planned stop into an outage. It begins a new one. */
export function troubled(before: DownRecord, trouble: Cause, index: number): DownRecord {
  const isBad = !isPlannedCause(trouble);
  const record = isBad ? afterPlannedStop(before, index) : before;
  const { outage, isOrdered } = record.present;
  return changed(record, { outage: withTrouble(outage, trouble), isOrdered: isOrdered && !isBad });
}

function afterPlannedStop(record: DownRecord, index: number): DownRecord {
  const { outage } = record.present;
  const at = outage.stages.findLastIndex(({ kind }) => kind === 'operator') + 1;
  const atMs = outage.stages[at]?.atMs;
  if (at === 0 || atMs === undefined || !isPlanned(outage)) return record;
  const { earlier = [], later = [] } = Object.groupBy(outage.steps, (step) =>
    step.atMs < atMs ? 'earlier' : 'later',
  );
  const stages = outage.stages.slice(0, at);
  const stop = { ...outage, takeovers: 0, reason: null, stages, steps: earlier };
  const start = {
    ...firstStart(atMs, outage.epoch).present.outage,
    takeovers: outage.takeovers,
    reason: outage.reason,
    stages: outage.stages.slice(at),
    steps: later,
  };
  const after = withEnded(record, stop, { endMs: atMs, to: null, index });
  return { ...after, present: { ...record.present, outage: start, earliestMs: atMs } };
}

const refusedMs = (wait: Wait | undefined): Millis =>
  wait?.code === 'NO_ELIGIBLE_NODE' ? wait.lastedMs : 0;

/**
 * Judges the wait for a node, at its end or now. A plan has failed if that has taken long, unless the leader says that
 * the group has only waited for its turn. A new leader knows of no wait, so the stage's own length counts.
 */
export function judgeWait(
  record: DownRecord,
  { atMs, index, waited }: Pick<Happening, 'atMs' | 'index' | 'waited'>,
): DownRecord {
  const { outage } = record.present;
  const stage = outage.stages.at(-1);
  const unownedMs = stage?.kind === 'node' && isPlanned(outage) ? atMs - stage.atMs : 0;
  const queuedMs = waited !== undefined && isQueued(waited.code) ? waited.lastedMs : 0;
  if (Math.max(unownedMs - queuedMs, refusedMs(waited)) <= USUAL_WAIT_MS) return record;
  return troubled(record, { kind: 'blocked', node: null, detail: '' }, index);
}

function assigned(before: DownRecord, entry: Happening): OutageRecord {
  const { atMs, epoch, index, reason, evidence, timings, waited } = entry;
  const decidedMs = atMs - refusedMs(waited);
  const isWaiting = decidedMs < atMs || stageOf(before.present.outage) === 'operator';
  const waiting = changed(before, { outage: withStage(before.present.outage, 'node', decidedMs) });
  const unowned = isWaiting ? waiting : before;
  // The leader takes a group from an owner that has neither stopped nor given up only if that owner has failed.
  const hasOwner = !['node', 'operator'].includes(stageOf(before.present.outage) ?? 'node');
  const hasFailed = hasOwner || (evidence !== null && showsDeath(evidence));
  const judged = hasFailed ? troubled(unowned, entry.cause, index) : unowned;
  // A new group waits until the nodes have checked it, and no client misses it meanwhile.
  const record = isFirstStart(judged.present.outage) ? judged : judgeWait(judged, entry);
  const { outage } = record.present;
  const next = { ...outage, epoch, reason, takeovers: outage.takeovers + 1 };
  const detection = timings.filter(({ phase }) => phase !== 'decide');
  const detected = withPhases(withStage(next, 'takeover', atMs), detection, decidedMs);
  return changed(record, { outage: withDecision(detected, timings) });
}

/** The leader has measured its decision for this epoch. */
export function decided(
  record: OutageRecord,
  { epoch, timings }: Pick<Happening, 'epoch' | 'timings'>,
) {
  const { present } = record;
  const matches = (outage: OpenOutage) => outage.epoch === epoch && outage.takeovers > 0;
  if (present.kind === 'down' && matches(present.outage))
    return changed({ ...record, present }, { outage: withDecision(present.outage, timings) });
  return withAmended(record, matches, (outage) => withDecision(outage, timings));
}

/** `down -> served`, unless only a part of the group is up. */
function serving(record: DownRecord, entry: Happening): OutageRecord {
  const { atMs, node, epoch, index, timings, upTo } = entry;
  const outage = withPhases(record.present.outage, timings, atMs);
  if (upTo !== undefined || node === null)
    return changed(record, { outage: withStage(outage, 'operator', atMs), isOrdered: true });
  const after = withEnded(record, outage, { endMs: atMs, to: node, index });
  return { ...after, present: { kind: 'served', owner: node, epoch, sinceMs: atMs } };
}

/** An interruption within an epoch. Its entry may come after later ones. */
function resumed(record: OutageRecord, entry: Happening): OutageRecord {
  const { atMs, node, epoch, index, account, interruption, unservedMs } = entry;
  if (interruption === undefined || node === null) return record;
  const { present } = record;
  const isOrdered = present.kind === 'served' && isPlannedCause(entry.cause);
  const cause = { ...entry.cause, ...(isOrdered && present.change) };
  const startMs = Math.round(atMs - (unservedMs ?? interruption.lastedMs));
  const endMs = startMs + Math.round(interruption.lastedMs);
  const suspectedMs = startMs - Math.round(account?.suspicion?.durationMs ?? 0);
  const begun = beginOutage({ atMs: suspectedMs, from: node, epoch, cause });
  const measured = account === undefined ? begun : withSteps(begun, account, node, atMs);
  const outage = account?.setback ? withTrouble(measured, account.setback) : measured;
  // The history joins the oldest interruptions of an epoch, with the service between them.
  const isUnknown = interruption.count > 1;
  const late = { ...outage, knownFromMs: isUnknown ? endMs : startMs, endMs, to: node, index };
  if (present.kind === 'down') return withInserted(record, late, present.outage.startMs);
  const isNewest = present.epoch <= epoch && present.owner === node;
  const { isOlder: _, ...known } = present;
  const served = { ...known, sinceMs: endMs };
  const after = withInserted(record, late, Infinity);
  return isNewest && endMs > present.sinceMs ? { ...after, present: served } : after;
}
