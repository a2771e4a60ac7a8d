/** Keeps the records of all groups in the replicated state. No decision reads them. */
import { onceForEach } from '../../lib/map.ts';
import { isQueued } from '../../lib/outage.ts';
import { withEntry, without } from '../apply/result.ts';
import type { Command, CommandOf } from '../command.ts';
import { RECORD_LEVEL } from '../level.ts';
import { groupsNeededBy } from '../policy.ts';
import { groupOf, lookup } from '../queries.ts';
import type { ClusterState, GroupState, HistoryEntry } from '../state.ts';
import { causeOf, type Said } from './causes.ts';
import { decided, follow } from './follow.ts';
import { recordFromHistory } from './from-history.ts';
import { followModes, modesOf } from './modes.ts';
import { unpack } from './packing.ts';
import type { OutageRecord, Wait } from './schema.ts';
import { isPlanned } from './sums.ts';

/** Null: the group has never had an owner, or the history of an older release has forgotten it. */
export function recordOf(state: ClusterState, name: string): OutageRecord | null {
  if (state.level >= RECORD_LEVEL) return lookup(state.outages ?? {}, name);
  const group = groupOf(state, name);
  return group && replayed(state, group);
}

const replays = onceForEach((history: readonly HistoryEntry[]) => ({
  lines: Map.groupBy(history, ({ group }) => group),
  modes: history.filter(({ group, event }) => group === null && event === 'mode'),
  oldestMs: history.find(({ atMs }) => atMs !== undefined)?.atMs,
  records: new Map<string, OutageRecord | null>(),
}));

function replayed(state: ClusterState, group: GroupState): OutageRecord | null {
  const { lines, modes, oldestMs, records } = replays(state.history);
  if (oldestMs === undefined) return null;
  return records.getOrInsertComputed(group.definition.group, (name) =>
    recordFromHistory(group, {
      lines: [...(lines.get(name) ?? []), ...modes].sort((a, b) => a.index - b.index),
      oldestMs,
      isMaintainedNow: modesOf(state, group).isUnwatched === true,
    }),
  );
}

/** These lines are about no single group, and may change the mode of any. */
const OF_MODES: readonly HistoryEntry['event'][] = ['mode', 'volume-mode', 'reboot'];

/** Follows the line that the accepted `command` has just added to the history. */
export function withOutagesRecorded(
  { before, after }: Readonly<Record<'before' | 'after', ClusterState>>,
  command: Command,
): ClusterState {
  const line = after.history.at(-1);
  if (after.level < RECORD_LEVEL || line === undefined) return after;
  const { atMs, group: name, event } = line;
  const said = command as Said & Partial<Pick<CommandOf<'assign'>, 'waited' | 'timings'>>;
  const inMode = (record: OutageRecord | null, group: GroupState) =>
    record === null || atMs === undefined
      ? record
      : followModes(record, modesOf(after, group), {
          atMs,
          index: line.index,
          by: OF_MODES.includes(event) ? said.by : undefined,
        });
  if (before.level < RECORD_LEVEL)
    return withAll(after, (group) => inMode(replayed(after, group), group));
  if (name === null) {
    const next = (group: GroupState) => inMode(recordOf(after, group.definition.group), group);
    return OF_MODES.includes(event) ? withAll(after, next) : after;
  }
  const group = groupOf(after, name);
  if (group === null)
    return after.outages ? { ...after, outages: without(after.outages, name) } : after;
  if (atMs === undefined) return after;
  // The line has only the first timings of a large group.
  const { by, account, timings = [] } = said;
  const waited = withoutFalseExcuse(after, name, said.waited, atMs);
  const happening = { ...line, atMs, cause: causeOf(line, said), by, account, waited, timings };
  return withRecord(after, name, inMode(follow(recordOf(after, name), happening), group));
}

/** To wait for another group is a part of a plan, unless that group has failed. */
export function withoutFalseExcuse<W extends Wait>(
  state: ClusterState,
  name: string,
  wait: W | undefined,
  atMs: number,
): W | undefined {
  const group = groupOf(state, name);
  if (wait === undefined || group === null || !isQueued(wait.code)) return wait;
  const hasFailed = (needed: string): boolean => {
    const record = recordOf(state, needed);
    if (record === null) return false;
    if (record.present.kind === 'down') return !isPlanned(record.present.outage);
    return unpack(record.past).outages.some(
      (outage) => !isPlanned(outage) && outage.endMs > atMs - wait.lastedMs,
    );
  };
  return groupsNeededBy(group.definition).some(hasFailed) ? undefined : wait;
}

/** Adds the leader's phase `decide`, which comes in an entry of its own. */
export function withDecisionRecorded(
  state: ClusterState,
  { group, expectedEpoch: epoch, timings }: CommandOf<'report'>,
): ClusterState {
  const record = state.level < RECORD_LEVEL ? null : recordOf(state, group);
  return withRecord(state, group, record && decided(record, { epoch, timings }));
}

export function withServiceConfirmed(
  state: ClusterState,
  { agoMs, except }: CommandOf<'still-served'>,
  atMs: number | undefined,
): ClusterState {
  if (atMs === undefined) return state;
  const unseen = new Set(except);
  return withAll(state, ({ definition: { group } }) => {
    const record = recordOf(state, group);
    if (record?.present.kind !== 'served' || unseen.has(group)) return record;
    return { ...record, present: { ...record.present, confirmedMs: Math.round(atMs - agoMs) } };
  });
}

function withRecord(state: ClusterState, name: string, record: OutageRecord | null): ClusterState {
  if (record === null || record === recordOf(state, name)) return state;
  return { ...state, outages: withEntry(state.outages ?? {}, name, record) };
}

function withAll(
  state: ClusterState,
  recordFor: (group: GroupState) => OutageRecord | null,
): ClusterState {
  const records = Object.entries(state.groups)
    .map(([name, group]) => [name, recordFor(group)] as const)
    .filter((entry): entry is [string, OutageRecord] => entry[1] !== null);
  return records.length === 0 ? state : { ...state, outages: Object.fromEntries(records) };
}
