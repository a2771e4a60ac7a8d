/** Words the heading. It uses no DOM, so its tests need no browser. */
import type { Alert, ClusterStatus } from '../../operator/api/operator.ts';

const MOST_SUBJECTS = 3;

/**
 * Names what is down, or else what has an alert. The alerts themselves say what is wrong.
 * `seesAll`: the status has all groups of the cluster.
 */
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
  if (verdict.dangers.length > 0 && quorate && !isOutage)
    return `Needs attention: ${subjectsText(verdict.dangers)}`;
  if (verdict.served === 'served')
    return seesAll ? 'Everything is served' : 'Your groups are served';
  return verdict.served.replace(/^./, (first) => first.toUpperCase());
}

function subjectsText(alerts: readonly Alert[]): string {
  const subjects = [...new Set(alerts.map(({ name }) => name || 'the cluster'))];
  const more = subjects.length - MOST_SUBJECTS;
  return subjects.slice(0, MOST_SUBJECTS).join(', ') + (more > 0 ? ` and ${more} more` : '');
}
