/**
 * Writes into a command how long its group has not been served, so that the record can tell when an outage began.
 *
 * The entry's own date is of no use for that: without a majority, it may come hours after the failure. The commands
 * carry a duration and no time, because the clocks of two nodes need not agree.
 */
import type { Command, CommandOf } from '../../cluster/command.ts';
import { RECORD_LEVEL } from '../../cluster/level.ts';
import { hasRecordFields, withoutRecordFields } from '../../cluster/outages/older-members.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { stallOf } from '../../detector/reach.ts';
import { localGroup, nodeView } from '../../detector/view.ts';
import type { Millis } from '../../lib/ids.ts';
import type { Proposal } from '../../planner/bootstrap.ts';
import type { Focus } from '../../planner/focus.ts';
import type { Context } from '../context.ts';

const ENDINGS = ['assign', 'release', 'stopped', 'takeover-failed', 'expired'] as const;

function mayEndService(command: Command): command is CommandOf<(typeof ENDINGS)[number]> {
  return ENDINGS.some((kind) => kind === command.kind);
}

/** An owner's report, after it has waited this long for a leader. */
export function aged(command: Command, waitedMs: Millis): Command {
  const older = (ms: Millis) => Math.round(ms + waitedMs);
  const { unservedMs, account } = command as Partial<CommandOf<'stopped'>>;
  const steps = account?.steps.map((step) => ({ ...step, agoMs: older(step.agoMs) }));
  return {
    ...command,
    ...(typeof unservedMs === 'number' && { unservedMs: older(unservedMs) }),
    ...(steps && { account: { ...account, steps } }),
  } as Command;
}

/** Leaves out what the previous release would refuse, as long as it may be a member. */
export function forAllMembers(command: Command, { level }: ClusterState): Command {
  return level < RECORD_LEVEL && hasRecordFields(command) ? withoutRecordFields(command) : command;
}

/** An assignment says what it has waited for. Call it before the focus learns of the new plan. */
export function withWait(proposal: Proposal, focus: Focus, now: Millis): Proposal {
  const { command } = proposal;
  if (command.kind !== 'assign') return proposal;
  const waited = focus.waitOf(command.group, now);
  return waited === null ? proposal : { ...proposal, command: { ...command, waited } };
}

/** The leader adds what it knows to a command that ends a group's service, unless the owner has done so. */
export function dated(
  command: Command,
  { config, replica, detection }: Context<'config' | 'replica' | 'detection'>,
  now: Millis,
): Command {
  if (!mayEndService(command)) return command;
  const group = groupOf(replica.state, command.group);
  if (command.unservedMs !== undefined) return command;
  if (group?.owner == null || group.servedEpoch !== command.expectedEpoch) return command;
  const unservedMs = detection.unservedMs(command.group, group.servedEpoch, now);
  if (command.kind !== 'release') return { ...command, unservedMs };
  // After an ordinary release, the owner serves on until it begins to stop.
  const view = detection.view(now, [command.group]);
  const seen = nodeView(view, group.owner);
  const { state } = localGroup(seen, command.group) ?? {};
  // The entry that says `serving` may come before the heartbeat that does.
  const hasJustBegun = unservedMs === null && state === 'starting' && seen?.state === 'alive';
  const serves = state === 'serving' && (unservedMs ?? Infinity) < config.timeouts.silenceMs;
  const isOrdinary =
    (serves || hasJustBegun) && stallOf(view, command.group, group.owner) === undefined;
  return isOrdinary ? command : { ...command, unservedMs };
}

/** A leader that started during an outage cannot date it. Null: there is a date, or this node has none either. */
export function lateDateFor(
  command: Command,
  { config, detection }: Context<'config' | 'detection'>,
  now: Millis,
): Command | null {
  if (!mayEndService(command) || command.unservedMs !== null) return null;
  const { group, expectedEpoch: epoch } = command;
  const unservedMs = detection.unservedMs(group, epoch, now);
  if (unservedMs === null) return null;
  return { kind: 'last-served', group, epoch, node: config.node, unservedMs };
}

/** The daemons know the last service only in memory. After a power failure of all nodes, this much time is unknown. */
export const CONFIRM_EVERY_MS: Millis = 300_000;

/** The leader's word that the groups still serve. Null: no record would change. */
export function confirmation(
  { config, replica: { state }, detection }: Context<'config' | 'replica' | 'detection'>,
  now: Millis,
): Command | null {
  const agoMs = config.timeouts.silenceMs;
  const served = Object.entries(state.outages ?? {}).flatMap(([group, { present }]) =>
    present.kind === 'served' ? { group, epoch: present.epoch } : [],
  );
  const except = served
    .filter(({ group, epoch }) => (detection.unservedMs(group, epoch, now) ?? Infinity) > agoMs)
    .map(({ group }) => group);
  return except.length === served.length ? null : { kind: 'still-served', agoMs, except };
}
