/** Adds its outage to a line of the history, so that the line's text and its notification can give the whole length. */
import { unpack } from '../../cluster/outages/packing.ts';
import { recordOf } from '../../cluster/outages/records.ts';
import type { PackedPast } from '../../cluster/outages/schema.ts';
import type { ClusterState, HistoryEntry } from '../../cluster/state.ts';
import type { HistoryLine, OutageSummary } from '../api/operator.ts';
import { openIn, summaryOf } from './outages.ts';

/** Each dashboard loads the whole history after each change, and most records are the same as before. */
const endedIn = new WeakMap<PackedPast, ReadonlyMap<number, OutageSummary>>();

/** Only a line that has ended an outage gets it. */
export function withEndedOutage(state: ClusterState, entry: HistoryEntry): HistoryLine {
  const { group, event, index } = entry;
  const record =
    group !== null && (event === 'serving' || event === 'resumed') && recordOf(state, group);
  if (!record) return entry;
  const byIndex = endedIn.getOrInsertComputed(record.past, (past) => {
    const recent = unpack(past).outages.filter(
      (outage) => outage.index >= (state.history[0]?.index ?? 0),
    );
    return new Map(recent.map((outage) => [outage.index, summaryOf(outage)]));
  });
  const outage = byIndex.get(index);
  return outage === undefined ? entry : { ...entry, outage };
}

/** For a line that has just been written. A takeover and its failure belong to the open outage. */
export function newLine(state: ClusterState, entry: HistoryEntry): HistoryLine {
  const { group, event, atMs = 0 } = entry;
  const record =
    group !== null &&
    (event === 'assigned' || event === 'takeover-failed') &&
    recordOf(state, group);
  const [open] = record ? openIn(record, atMs) : [];
  return open === undefined ? withEndedOutage(state, entry) : { ...entry, outage: summaryOf(open) };
}
