/**
 * The leader's checks before it appends a command. The state machine cannot make them, because it has
 * no clock and hears no heartbeats.
 */
import type { Command, CommandEnvelope } from '../../cluster/command.ts';
import { isTooNew, levelNeeded } from '../../cluster/level.ts';
import type { Millis } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { withTiedGroups } from '../../planner/neighbours.ts';
import { canMove } from '../../planner/planner.ts';
import { maxPreflightAgeMs } from '../../planner/planner-input.ts';
import type { Context } from '../context.ts';
import { lateAdmission } from '../members/invitations.ts';

export type Objection = { readonly code: ProblemCode; readonly detail: string };

/** Another leader would object in the same way, so the sender does not try again. */
export const FINAL_OBJECTIONS: readonly ProblemCode[] = [
  'INVITATION_EXPIRED',
  'FEATURE_LEVEL_LOW',
  'COMMAND_TOO_LARGE',
  'NODE_NOT_ELIGIBLE',
  'RESTART_UNSAFE',
  'ALREADY_OWNER',
  'WRONG_PHASE',
  'IN_MAINTENANCE',
  'GROUP_STANDBY',
];

/** Only the leader knows the leases that the first four end. `recover` is written while no daemon runs. */
const NEVER_FORWARDED: readonly Command['kind'][] = [
  'assign',
  'expired',
  'start-generation',
  'advance-timeouts',
  'returned',
  'still-served',
  'recover',
];

/** Null: this node may append the command. */
export function objectionTo(
  { origin, command }: CommandEnvelope,
  {
    config,
    raft,
    replica: { state },
    detection,
  }: Context<'config' | 'replica' | 'raft' | 'detection'>,
  { now, wallMs }: { readonly now: Millis; readonly wallMs: Millis },
): Objection | null {
  const isForwarded = origin !== config.node;
  if (raft.leader !== config.node || (isForwarded && NEVER_FORWARDED.includes(command.kind))) {
    return { code: 'NOT_LEADER', detail: `${config.node} does not lead` };
  }
  if (isTooNew(state, command)) {
    const detail = `needs feature level ${levelNeeded(command)}; this is ${state.level}`;
    return { code: 'FEATURE_LEVEL_LOW', detail };
  }
  const late = lateAdmission(state, command, wallMs);
  if (late !== null) return { code: late, detail: 'by the clock of the leader' };
  if (!isForwarded || command.kind !== 'release' || command.reason !== 'move') return null;
  // The operator's node has checked this move, but the leader's view decides the next owner.
  const view = detection.view(now, withTiedGroups(state, command.group));
  const question = { state, view, maxPreflightAgeMs: maxPreflightAgeMs(config) };
  const may = canMove(question, command.group, command.to);
  return may.ok ? null : may.error;
}
