/** Finds in the history since when the owner of a group has served it without an interruption. */
import type { GroupState, HistoryEntry } from '../../cluster/state.ts';
import type { GroupStatus } from '../api/operator.ts';

/** Reads the history once for all groups. The answer is undefined until the group's start is committed. */
export function servedSinceIn(history: readonly HistoryEntry[]) {
  const starts = history.filter(
    ({ event, upTo }) => event === 'resumed' || (event === 'serving' && upTo === undefined),
  );
  const byEpoch = Map.groupBy(starts, ({ epoch }) => epoch);
  return (group: Pick<GroupState, 'epoch' | 'servedEpoch'>): GroupStatus['servedSince'] => {
    if (group.servedEpoch !== group.epoch) return undefined;
    const start = byEpoch.get(group.epoch)?.at(-1);
    // The history forgets its oldest entries.
    const atMs = (start ?? history[0])?.atMs;
    if (atMs === undefined) return undefined;
    return start === undefined
      ? { atMs, isExact: false }
      : { atMs: atMs - delayMs(start), isExact: true };
  };
}

/** The entry of an interruption may be committed long after its end. */
function delayMs({ unservedMs, interruption }: HistoryEntry): number {
  return interruption === undefined ? 0 : Math.max(0, (unservedMs ?? 0) - interruption.lastedMs);
}
