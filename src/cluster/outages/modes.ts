/** Follows what operators want of a group: whether it is stopped on purpose, and whether anything watches it. */
import { shortened } from '../../lib/shortened.ts';
import { criticalIn } from '../critical.ts';
import { homeOf, inMaintenance, memberOf, modeOf } from '../queries.ts';
import type { ClusterState, GroupState } from '../state.ts';
import { LONGEST_DETAIL, stageOf, withStage } from './course.ts';
import { judgeWait } from './follow.ts';
import { changed, type Happening } from './happening.ts';
import { withPast } from './past.ts';
import type { OutageRecord } from './schema.ts';
import { isFirstStart } from './sums.ts';

export type Modes = Readonly<{
  /** It gets no owner, or only one for a part of it. */
  isStopped: boolean;
  /** Its owner is in standby. */
  mustLeave?: boolean;
  /** It is in maintenance, or a resource that it needs is. */
  isUnwatched?: boolean;
}>;

export function modesOf(state: ClusterState, group: GroupState): Modes {
  const { definition, unmanaged, upTo, owner } = group;
  const isUnmanaged = ({ name }: { readonly name: string }) => unmanaged.includes(name);
  const isMaintained = inMaintenance(state, group);
  // In maintenance, only a group that was running gets an owner again.
  const staysDown = isMaintained
    ? homeOf(state, group) === null
    : modeOf(state, group) === 'standby';
  return {
    isStopped: staysDown || upTo !== undefined,
    mustLeave: owner !== null && memberOf(state, owner)?.mode === 'standby',
    isUnwatched: isMaintained || criticalIn(definition.resources).some(isUnmanaged),
  };
}

/** Only an entry that sets a mode has `by` here. */
export function followModes(
  before: OutageRecord,
  modes: Modes,
  entry: Pick<Happening, 'atMs' | 'index' | 'by'>,
): OutageRecord {
  const { atMs, by } = entry;
  const { isStopped, mustLeave, isUnwatched = false } = modes;
  const record = followMaintenance(before, isUnwatched, atMs);
  const { present } = record;
  if (present.kind === 'served') {
    const { order, ...served } = present;
    if (!isStopped && !mustLeave)
      return order === undefined ? record : { ...record, present: served };
    if (order !== undefined || by === undefined) return record;
    return { ...record, present: { ...served, order: { detail: shortened(by, LONGEST_DETAIL) } } };
  }
  if (stageOf(present.outage) !== (isStopped ? 'node' : 'operator')) return record;
  const judged = isFirstStart(present.outage)
    ? { ...record, present }
    : judgeWait({ ...record, present }, entry);
  const outage = withStage(judged.present.outage, isStopped ? 'operator' : 'node', atMs);
  return changed(judged, { outage, isOrdered: true });
}

function followMaintenance(record: OutageRecord, isUnwatched: boolean, atMs: number): OutageRecord {
  const { unwatchedSinceMs: startMs, ...watched } = record;
  if (startMs === undefined) return isUnwatched ? { ...record, unwatchedSinceMs: atMs } : record;
  if (isUnwatched) return record;
  const span = { startMs, endMs: Math.max(startMs, atMs) };
  return withPast(watched, (past) => ({ ...past, unwatched: [...past.unwatched, span] }));
}
