/** Writes the history. It is for people, and it forgets: what a decision needs stands in the rest of the state. */
import type { PhaseTiming } from '../lib/phases.ts';
import { acceptGroup, clipped, type GroupRule, type Line } from './apply/result.ts';
import { withDecisionRecorded } from './outages/records.ts';
import {
  type ClusterState,
  type HistoryEntry,
  INTERRUPTION_LIMIT,
  REPAIR_LIMIT,
  TIMING_LIMIT,
} from './state.ts';

type Place = { readonly index: number; readonly atMs: number | undefined; readonly limit: number };

/** Adds the line of the log entry at `index`, and keeps the newest `limit` lines. */
export function withLine(
  state: ClusterState,
  line: Line,
  { index, atMs, limit }: Place,
): ClusterState {
  const entry: HistoryEntry = {
    index,
    group: null,
    epoch: state.lastEpoch,
    node: null,
    from: null,
    reason: null,
    evidence: null,
    ...line,
    detail: clipped(line.detail ?? ''),
    timings: (line.timings ?? []).slice(0, TIMING_LIMIT),
    ...(atMs === undefined ? {} : { atMs }),
  };
  return { ...state, history: [...state.history, entry].slice(-limit) };
}

/** Adds new timings to the epoch's `assigned` line, if the history still has it, and to the record of the outage. */
export const report: GroupRule<'report'> = (before, group, command) => {
  const state = withDecisionRecorded(before, command);
  const at = state.history.findLastIndex(
    (entry) =>
      entry.event === 'assigned' && entry.group === command.group && entry.epoch === group.epoch,
  );
  const line = state.history[at];
  if (line === undefined) return acceptGroup(state, group);
  const key = (timing: PhaseTiming): string =>
    [timing.phase, timing.node, timing.incarnation, timing.startedMs].join(' ');
  const known = new Set(line.timings.map(key));
  const added = command.timings.filter((timing) => !known.has(key(timing)));
  const timings = [...line.timings, ...added].slice(0, TIMING_LIMIT);
  return acceptGroup({ ...state, history: state.history.with(at, { ...line, timings }) }, group);
};

/** A group may restart all day. So its newest repairs replace its older ones, and push no other line out. */
export const repair: GroupRule<'repair'> = (
  state,
  group,
  { group: name, node, resource, action, code, detail },
) => {
  const own = state.history.filter((entry) => entry.event === 'repair' && entry.group === name);
  const old = own.slice(0, 1 - REPAIR_LIMIT);
  const history = state.history.filter((entry) => !old.includes(entry));
  return acceptGroup({ ...state, history }, group, {
    event: 'repair',
    node,
    repair: { resource, action },
    detail: detail === '' ? code : `${code}: ${detail}`,
  });
};

/** A lease may lapse all day. So the oldest interruptions of an epoch share a line, and push no other line out. */
export const resumed: GroupRule<'resumed'> = (state, group, command) => {
  const { epoch, node, lastedMs, isPlanned } = command;
  const own = state.history.filter((entry) => entry.event === 'resumed' && entry.epoch === epoch);
  const [first, second] = own.length < INTERRUPTION_LIMIT ? [] : own;
  const history =
    first === undefined || second === undefined
      ? state.history
      : state.history.flatMap((entry) => {
          if (entry === first) return [];
          return entry === second ? joined(first, second) : entry;
        });
  const interruption = { lastedMs, isPlanned, count: 1 };
  return acceptGroup({ ...state, history }, group, { event: 'resumed', epoch, node, interruption });
};

/** Several nodes may know when an epoch last served. The first answer suffices. */
export const lastServed: GroupRule<'last-served'> = (state, group, { epoch, node }) => {
  const isKnown = state.history.some(
    (line) => line.event === 'last-served' && line.epoch === epoch,
  );
  return acceptGroup(state, group, isKnown ? undefined : { event: 'last-served', epoch, node });
};

/** One line for the interruptions of two lines. It keeps the place and the date of the second. */
function joined(first: HistoryEntry, second: HistoryEntry): HistoryEntry {
  if (first.interruption === undefined || second.interruption === undefined) return second;
  const startOf = ({ atMs = 0, unservedMs }: HistoryEntry) => atMs - (unservedMs ?? 0);
  const earlierMs = Math.max(0, startOf(second) - startOf(first));
  const interruption = {
    lastedMs: earlierMs + second.interruption.lastedMs,
    isPlanned: first.interruption.isPlanned && second.interruption.isPlanned,
    count: first.interruption.count + second.interruption.count,
  };
  return { ...second, unservedMs: (second.unservedMs ?? 0) + earlierMs, interruption };
}

/** The lines that the log entry at `index` has written. */
export function linesOf({ history }: ClusterState, index: number): readonly HistoryEntry[] {
  return history.at(-1)?.index === index ? history.slice(-1) : [];
}
