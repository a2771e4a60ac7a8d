/**
 * Counts the repairs of a group that follow each other within an hour. An application that crashes twice a minute stays
 * below `restarts` for ever, and looks healthy between its crashes. So the second repair of such a series is a warning,
 * until a quiet hour or `holdfast cleanup` ends the series.
 *
 * The count is only for people, and no decision reads it. That is why it may rely on the dates of the log's entries.
 */
import { OWNER_RESTARTED } from '../lib/give-back.ts';
import type { Millis } from '../lib/ids.ts';
import type { Command, CommandOf } from './command.ts';
import { REPAIRS_LEVEL } from './level.ts';
import { groupOf } from './queries.ts';
import type { ClusterState, GroupState, Repairs } from './state.ts';

export const QUIET_MS: Millis = 3_600_000;
/** The crash of a database also breaks its users. Their repairs within this time count as one. */
const SAME_CAUSE_MS: Millis = 5_000;

/** A service was stopped with its own tools, or the node has had trouble and not the group. */
const NO_BREAKDOWN = [
  'APPLICATION_STOPPED',
  OWNER_RESTARTED,
  'ADOPTION_FAILED',
  'OWNER_WITHOUT_LEASE',
];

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
  if (known === null || group === null || !counts(known, command)) return after;
  const last = group.repairs !== undefined && goesOn(group.repairs, atMs) ? group.repairs : null;
  if (last !== null && isSameIncident(last, command, atMs)) return after;
  const { code, expectedEpoch: epoch } = command;
  const resource = command.kind === 'repair' ? command.resource : null;
  const repairs = { count: (last?.count ?? 0) + 1, resource, code, epoch, atMs };
  return { ...after, groups: { ...after.groups, [command.group]: { ...group, repairs } } };
}

/** A clock that was set back must not keep a warning for days. */
function goesOn({ atMs }: Repairs, wallMs: Millis): boolean {
  return Math.abs(wallMs - atMs) < QUIET_MS;
}

/** False if an operator has caused the trouble, or if it is not that of a group in service. */
function counts({ edit, epoch, servedEpoch }: GroupState, { kind, code }: Trouble): boolean {
  if (edit !== undefined || NO_BREAKDOWN.includes(code)) return false;
  // Without `restarts`, and for a replicated database, the failover is the repair.
  return kind === 'repair' || epoch === servedEpoch;
}

function isSameIncident(last: Repairs, trouble: Trouble, atMs: Millis): boolean {
  if (trouble.expectedEpoch !== last.epoch) return false;
  const isSoon = atMs - last.atMs < SAME_CAUSE_MS;
  // The owner gives the group up because the repair has not helped.
  if (trouble.kind === 'takeover-failed') return isSoon || trouble.code === last.code;
  return isSoon && trouble.resource !== last.resource;
}
