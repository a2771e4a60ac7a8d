/** Words the heading and a group's line. It uses no DOM, so its tests need no browser. */
import type { HistoryEntry } from '../../../cluster/state.ts';
import type { ClusterStatus, GroupStatus } from '../../api/operator.ts';
import { localTime } from '../../explain/entry.ts';

/** Names an outage, or else the worst alert. `seesAll`: the status has all groups of the cluster. */
export function headingText(status: ClusterStatus, seesAll: boolean): string {
  const { verdict, quorate, groups, volumes = [] } = status;
  const down = new Set([
    ...groups.flatMap(({ group, served }) => (served ? [] : group)),
    ...volumes.flatMap(({ volume, served }) => (served ? [] : volume)),
  ]);
  // A group in standby is down too, but it must not hide a worse alert.
  const isOutage = verdict.dangers.some(
    ({ level, name }) => level === 'critical' && down.has(name),
  );
  const [worst] = verdict.dangers;
  if (worst !== undefined && quorate && !isOutage)
    return `Alert: ${worst.text.replace(/^(redundancy lost|no redundancy): /, '')}`;
  if (verdict.served === 'served')
    return seesAll ? 'Everything is served' : 'Your groups are served';
  return verdict.served.replace(/^./, (first) => first.toUpperCase());
}

/** Since when the owner serves the group in its epoch. Empty if the group is not served, or the time is unknown. */
export function sinceText(
  { group, served, epoch }: GroupStatus,
  history: readonly HistoryEntry[],
): string {
  if (!served) return '';
  const own = history.filter((entry) => entry.group === group);
  const start = own.find((entry) => entry.event === 'serving' && entry.epoch === epoch);
  if (start?.atMs !== undefined) return `since ${localTime(start.atMs)}`;
  // The history forgets its oldest entries. If it still has an assignment, the start is not committed yet.
  const oldestMs = history[0]?.atMs;
  if (oldestMs === undefined || own.some(({ event }) => event === 'assigned')) return '';
  return `since before ${localTime(oldestMs)}`;
}
