/** Chooses the entries of the history that an operator asks for. */
import type { HistoryEntry } from '../../cluster/state.ts';
import type { RequestOf } from '../api/operator.ts';

/** The last `limit` of the entries that match, oldest first. */
export function newestEntries(
  history: readonly HistoryEntry[],
  { limit, group, volume, node }: RequestOf<'history'>,
): readonly HistoryEntry[] {
  const matches = (entry: HistoryEntry) =>
    (group === undefined || entry.group === group) &&
    (volume === undefined || entry.volume === volume) &&
    (node === undefined || entry.node === node || entry.from === node);
  return history.filter(matches).slice(-limit);
}
