/** Words the heading. It uses no DOM, so its tests need no browser. */
import type { Alert, ClusterStatus } from '../../operator/api/operator.ts';
import { type User, unknownNames } from './roles.ts';

const MOST_SUBJECTS = 3;

/**
 * Names what is down, or else what has an alert. The alerts themselves say what is wrong.
 * `seesAll`: the status has all groups of the cluster.
 */
export function headingText(status: ClusterStatus, seesAll: boolean): string {
  const { verdict, quorate, groups, volumes = [] } = status;
  const planned = quorate ? plannedOnly(verdict.dangers) : [];
  if (planned.length > 0) return `Planned interruption: ${subjectsText(planned)}`;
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
  if (quorate && !seesAll && groups.length + volumes.length === 0)
    return 'Your account has no groups';
  if (verdict.served === 'served')
    return seesAll ? 'Everything is served' : 'Your groups are served';
  return verdict.served.replace(/^./, (first) => first.toUpperCase());
}

/** The group is down because somebody has ordered that, and nothing has gone wrong so far. */
export const isPlannedInterruption = ({ level, isPlanned }: Alert): boolean =>
  level === 'critical' && isPlanned === true;

/** The planned interruptions, unless another alert is critical. */
export function plannedOnly(alerts: readonly Alert[]): readonly Alert[] {
  const critical = alerts.filter(({ level }) => level === 'critical');
  return critical.every(isPlannedInterruption) ? critical : [];
}

/** Empty unless a role of the user names a group that does not exist. */
export function unknownNamesText({ groups, volumes = [] }: ClusterStatus, user: User): string {
  const known = [...groups.map(({ group }) => group), ...volumes.map(({ volume }) => volume)];
  const names = unknownNames(user, known);
  if (names.length === 0) return '';
  return (
    `Your account has a role for ${names.join(', ')}, but the cluster has no such group. ` +
    'An administrator can correct that with holdfast dashboard account.'
  );
}

function subjectsText(alerts: readonly Alert[]): string {
  const subjects = [...new Set(alerts.map(({ name }) => name || 'the cluster'))];
  const more = subjects.length - MOST_SUBJECTS;
  return subjects.slice(0, MOST_SUBJECTS).join(', ') + (more > 0 ? ` and ${more} more` : '');
}
