/**
 * Counts the repairs of a group that follow each other within an hour. An application that crashes twice a minute stays
 * below `restarts` for ever, and looks healthy between its crashes. So the second repair of such a series is a warning,
 * until a quiet hour or `holdfast cleanup` ends the series.
 *
 * The count is only for people, and no decision reads it. That is why it may rely on the dates of the log's entries.
 */
import type { Millis } from '../lib/ids.ts';
import type { Command, CommandOf } from './command.ts';
import { REPAIRS_LEVEL } from './level.ts';
import { groupOf } from './queries.ts';
import type { ClusterState, GroupState, Repairs } from './state.ts';

export const QUIET_MS: Millis = 3_600_000;
/** The crash of a database also breaks its users. Their repairs within this time count as one. */
const SAME_CAUSE_MS: Millis = 5_000;

type Trouble = CommandOf<'repair'> | CommandOf<'takeover-failed'>;

/** The group's series, if it deserves a warning now. `wallMs` is in milliseconds since 1970. */
export function repeatedRepairs({ repairs }: GroupState, wallMs: Millis): Repairs | null {
  return repairs !== undefined && repairs.count > 1 && goesOn(repairs, wallMs) ? repairs : null;
}

/** Adds what the accepted `command` reports to the series of its group. */
export function withRepairCounted(
  { before, after }: Readonly<Record<'before' | 'after', ClusterState>>,
  command: Command,
  atMs: Millis | undefined,
): ClusterState {
  if (command.kind !== 'repair' && command.kind !== 'takeover-failed') return after;
  if (atMs === undefined || before.level < REPAIRS_LEVEL) return after;
  const [known, group] = [groupOf(before, command.group), groupOf(after, command.group)];
  const resource = known && brokenResource(known, command);
  if (resource === null || group === null) return after;
  const last = group.repairs !== undefined && goesOn(group.repairs, atMs) ? group.repairs : null;
  if (last !== null && isSameIncident(last, command, { resource, atMs })) return after;
  const { code, expectedEpoch: epoch } = command;
  const repairs = { count: (last?.count ?? 0) + 1, resource, code, epoch, atMs };
  return { ...after, groups: { ...after.groups, [command.group]: { ...group, repairs } } };
}

/** A clock that was set back must not keep a warning for days. */
function goesOn({ atMs }: Repairs, wallMs: Millis): boolean {
  return Math.abs(wallMs - atMs) < QUIET_MS;
}

/** Null: an operator has caused the trouble, or it is not that of a resource in service. */
function brokenResource(group: GroupState, trouble: Trouble): string | null {
  const { definition, edit, epoch, servedEpoch } = group;
  if (edit !== undefined || trouble.code === 'APPLICATION_STOPPED') return null;
  if (trouble.kind === 'repair') return trouble.resource;
  // Without `restarts`, and for a replicated database, the failover is the repair.
  const named = definition.resources.find(({ name }) => trouble.detail.startsWith(`${name}: `));
  return epoch === servedEpoch ? (named?.name ?? null) : null;
}

function isSameIncident(
  last: Repairs,
  trouble: Trouble,
  { resource, atMs }: Pick<Repairs, 'resource' | 'atMs'>,
): boolean {
  if (trouble.expectedEpoch !== last.epoch) return false;
  if (atMs - last.atMs < SAME_CAUSE_MS && resource !== last.resource) return true;
  // The owner gives the group up because the repair has not helped.
  return trouble.kind === 'takeover-failed' && resource === last.resource;
}
