/** Chooses the entries of the history that an operator asks for. */
import type { AnswerOf, HistoryLine, RequestOf } from '../api/operator.ts';

type Chosen = Pick<AnswerOf<'history'>, 'data' | 'droppedBeforeMs' | 'omitted'>;

/** The last `limit` of the entries that match, oldest first, and what the answer lacks. */
export function newestEntries(
  history: readonly HistoryLine[],
  { limit, group, volume, node, sinceMs, untilMs }: RequestOf<'history'>,
): Chosen {
  // An entry that was written offline has no date.
  const isInTime = ({ atMs }: HistoryLine) =>
    atMs === undefined || (atMs >= (sinceMs ?? 0) && atMs < (untilMs ?? Infinity));
  const matching = history.filter(
    (entry) =>
      (group === undefined || entry.group === group) &&
      (volume === undefined || entry.volume === volume) &&
      (node === undefined || entry.node === node || entry.from === node) &&
      isInTime(entry),
  );
  const data = matching.slice(-limit);
  if (data.length < matching.length) return { data, omitted: matching.length - data.length };
  const oldestMs = history.find(({ atMs }) => atMs !== undefined)?.atMs ?? 0;
  const isWhole = history[0]?.event === 'created' || oldestMs <= (sinceMs ?? 0);
  return isWhole ? { data } : { data, droppedBeforeMs: oldestMs };
}
