/**
 * Checks an operator's `start`, `stop` and `restart` of a group, before the command goes into the log.
 *
 * Each of them is one log entry. `start` and `stop` set the group's mode. `restart` is a `release` with the reason
 * `restart`: the group stays online, so any leader starts it again, even if the operator's terminal, the
 * owner or the present leader dies.
 */
import { groupOf, inMaintenance, memberOf, modeOf } from '../cluster/queries.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import type { GroupId } from '../lib/ids.ts';
import { failure, type Result, success } from '../lib/result.ts';
import type { MoveRefused } from './move.ts';
import { whyRestartIsUnsafe } from './unsafe-restart.ts';

type Checked = Result<GroupState, MoveRefused>;

/** Refuses if the mode of the cluster or of a volume would keep the group stopped. */
export function canStart(state: ClusterState, name: GroupId): Checked {
  const group = groupOf(state, name);
  if (group === null) return unknown(name);
  const mode = modeOf(state, { ...group, mode: 'online' });
  if (mode === 'maintenance' && group.mode === 'standby') {
    const detail = 'the cluster is in maintenance; run `holdfast online --cluster` first';
    return failure({ code: 'IN_MAINTENANCE', detail });
  }
  if (mode !== 'standby') return success(group);
  const detail =
    state.mode === 'standby'
      ? 'the cluster is in standby; run `holdfast online --cluster` first'
      : `a volume of ${name} is in standby; run \`holdfast online --volume VOLUME\` first`;
  return failure({ code: 'GROUP_STANDBY', detail });
}

/** Refuses if the maintenance of the cluster or of the owner would keep the group running. */
export function canStop(state: ClusterState, name: GroupId): Checked {
  const group = groupOf(state, name);
  if (group === null) return unknown(name);
  if (group.owner === null || !inMaintenance(state, { ...group, mode: 'standby' }))
    return success(group);
  const [subject, argument] =
    state.mode === 'maintenance' ? ['the cluster', '--cluster'] : [group.owner, group.owner];
  const detail = `${subject} is in maintenance; run \`holdfast online ${argument}\` first`;
  return failure({ code: 'IN_MAINTENANCE', detail });
}

/** Refuses unless the group runs, and is expected to start again. */
export function canRestart(state: ClusterState, name: GroupId): Checked {
  const group = groupOf(state, name);
  if (group === null) return unknown(name);
  const { owner, phase } = group;
  if (inMaintenance(state, group)) return failure({ code: 'IN_MAINTENANCE', detail: name });
  const start = `\`holdfast start ${name}\` starts it`;
  if (modeOf(state, group) === 'standby')
    return failure({ code: 'GROUP_STANDBY', detail: `${name} is stopped; ${start}` });
  if (owner === null)
    return failure({ code: 'WRONG_PHASE', detail: `${name} is not running; ${start}` });
  if (phase === 'releasing')
    return failure({ code: 'WRONG_PHASE', detail: `${owner} is already stopping ${name}` });
  const member = memberOf(state, owner);
  if (member?.mode === 'standby' || member?.role === 'leaving') {
    const detail = `${owner} takes no groups now, so it would not start ${name} again`;
    return failure({ code: 'NODE_NOT_ELIGIBLE', detail });
  }
  const unsafe = whyRestartIsUnsafe(state, group);
  return unsafe === null ? success(group) : failure({ code: 'RESTART_UNSAFE', detail: unsafe });
}

function unknown(name: GroupId): Checked {
  return failure({ code: 'UNKNOWN_GROUP', detail: `group ${name}` });
}
