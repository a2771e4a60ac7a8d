/** Keeps the records of all groups in the replicated state. No decision reads them. */
import { onceForEach } from '../../lib/map.ts';
import { withEntry, without } from '../apply/result.ts';
import type { Command } from '../command.ts';
import { criticalIn } from '../critical.ts';
import { RECORD_LEVEL } from '../level.ts';
import { groupOf, homeOf, inMaintenance, lookup, modeOf } from '../queries.ts';
import type { ClusterState, GroupState, HistoryEntry } from '../state.ts';
import { causeOf, type Said } from './causes.ts';
import { decided, follow, followModes, type Modes } from './follow.ts';
import { recordFromHistory } from './from-history.ts';
import type { OutageRecord } from './schema.ts';

/** Null: the group has never had an owner, or the history of an older release has forgotten it. */
export function recordOf(state: ClusterState, name: string): OutageRecord | null {
  if (state.level >= RECORD_LEVEL) return lookup(state.outages ?? {}, name);
  const group = groupOf(state, name);
  return group && replayed(state, group);
}

const replays = onceForEach((history: readonly HistoryEntry[]) => ({
  lines: Map.groupBy(history, ({ group }) => group),
  oldestMs: history.find(({ atMs }) => atMs !== undefined)?.atMs,
  records: new Map<string, OutageRecord | null>(),
}));

function replayed({ history }: ClusterState, group: GroupState): OutageRecord | null {
  const { lines, oldestMs, records } = replays(history);
  if (oldestMs === undefined) return null;
  return records.getOrInsertComputed(group.definition.group, (name) =>
    recordFromHistory(group, lines.get(name) ?? [], oldestMs),
  );
}

/** Follows the line that the accepted `command` has just added to the history. */
export function withOutagesRecorded(
  { before, after }: Readonly<Record<'before' | 'after', ClusterState>>,
  command: Command,
): ClusterState {
  const line = after.history.at(-1);
  const atMs = line?.atMs;
  if (after.level < RECORD_LEVEL || line === undefined) return after;
  if (before.level < RECORD_LEVEL) return withAll(after, atMs, (group) => replayed(after, group));
  if (line.group === null) {
    const mayChangeModes = ['mode', 'volume-mode', 'reboot'].includes(line.event);
    const known = ({ definition }: GroupState) => recordOf(after, definition.group);
    return mayChangeModes ? withAll(after, atMs, known) : after;
  }
  const group = groupOf(after, line.group);
  if (group === null)
    return after.outages ? { ...after, outages: without(after.outages, line.group) } : after;
  if (atMs === undefined) return after;
  const { account, blockedMs } = command as Said & { readonly blockedMs?: number };
  const happening = { ...line, atMs, cause: causeOf(line, command as Said), account, blockedMs };
  // The line has only the first phases of a large group.
  const timings = 'timings' in command ? command.timings : [];
  const record = follow(recordOf(after, line.group), { ...happening, timings });
  return withRecord(after, line.group, record && followModes(record, modesOf(after, group), atMs));
}

/** Adds the leader's phases, which come in an entry of their own. */
export function withDecisionRecorded(
  state: ClusterState,
  { group, expectedEpoch: epoch, timings }: Extract<Command, { kind: 'report' }>,
) {
  const record = state.level < RECORD_LEVEL ? null : recordOf(state, group);
  return withRecord(state, group, record && decided(record, { epoch, timings }));
}

function withRecord(state: ClusterState, name: string, record: OutageRecord | null): ClusterState {
  if (record === null || record === recordOf(state, name)) return state;
  return { ...state, outages: withEntry(state.outages ?? {}, name, record) };
}

function withAll(
  state: ClusterState,
  atMs: number | undefined,
  recordFor: (group: GroupState) => OutageRecord | null,
): ClusterState {
  const records = Object.entries(state.groups).flatMap(([name, group]) => {
    const record = recordFor(group);
    if (record === null) return [];
    return [[name, atMs === undefined ? record : followModes(record, modesOf(state, group), atMs)]];
  });
  return records.length === 0 ? state : { ...state, outages: Object.fromEntries(records) };
}

function modesOf(state: ClusterState, group: GroupState): Modes {
  const { definition, unmanaged, upTo } = group;
  const hasUnmanagedPart =
    unmanaged.length > 0 &&
    criticalIn(definition.resources).some(({ name }) => unmanaged.includes(name));
  const isMaintained = inMaintenance(state, group);
  return {
    // In maintenance, only a group that was running gets an owner again.
    isStopped:
      upTo !== undefined ||
      modeOf(state, group) === 'standby' ||
      (isMaintained && homeOf(state, group) === null),
    isUnwatched: hasUnmanagedPart || isMaintained,
  };
}
