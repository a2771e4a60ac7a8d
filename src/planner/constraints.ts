/** Rules that delay a group or prefer a node for it. They apply with and without an owner. */

import { policyOf } from '../cluster/policy.ts';
import { groupOf, isInUse } from '../cluster/queries.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import { runsUpTo } from '../cluster/up-to.ts';
import { OWNER_RESTARTED } from '../lib/give-back.ts';
import type { NodeId } from '../lib/ids.ts';
import { lasts } from '../lib/problems.ts';
import { type Decision, expire, waiting } from './decision.ts';
import { ageOf, type PlannerInput } from './planner-input.ts';

/** A group that starts after others waits until these are served; null: it need not wait. */
export function waitForNeededGroups(
  state: ClusterState,
  { definition }: GroupState,
): Decision | null {
  for (const name of policyOf(definition).after) {
    const needed = groupOf(state, name);
    const phase = needed && runsUpTo(needed) !== undefined ? 'in maintenance' : needed?.phase;
    if (phase === 'serving') continue;
    const is = phase === undefined ? 'is not defined' : `is ${phase}`;
    return waiting('WAITS_FOR_GROUP', `starts after ${name}, which ${is}`);
  }
  return null;
}

/** A group that has used up its failovers waits until the oldest failure is forgotten. */
export function failoversSpent(input: PlannerInput, group: GroupState): Decision | null {
  const { count, windowMs } = policyOf(group.definition).failovers;
  if (count === null) return null;
  const { failuresSinceMs } = ageOf(input, group.definition.group);
  const failed = group.failures
    .map((failure, at) => ({ ...failure, sinceMs: failuresSinceMs[at] ?? input.now }))
    .filter(({ code, epoch, sinceMs }) => {
      if (code === OWNER_RESTARTED) return false;
      // A lasting failure is never forgotten. It counts while it is recent, unless its node is given up anyway.
      const isOld = input.now - sinceMs >= windowMs;
      return !lasts(code) || (!isOld && epoch <= group.servedEpoch);
    });
  const [oldest] = failed;
  if (failed.length < count || oldest === undefined) return null;
  const last = failed.at(-1);
  const times = `failed ${failed.length} times, last on ${last?.node} with ${last?.code}`;
  const untilMs = oldest.sinceMs + windowMs;
  return waiting('FAILOVERS_SPENT', `stopped: it has ${times}`, untilMs);
}

/** The node that an operator has put the group on, unless it failed there since. */
export function preferredLocation({ locationPreference, failures }: GroupState): NodeId | null {
  const preferred = locationPreference?.node ?? null;
  return failures.some(({ node }) => node === preferred) ? null : preferred;
}

/** Ends the epochs of a group that must stay down, when all its leases have run out. */
export function endOf(input: PlannerInput, group: GroupState, why: string): Decision | null {
  const { appliedOwnTerm, ledger, now } = input;
  if (!appliedOwnTerm || !isInUse(group)) return null;
  return ledger.remainderMs(group, now) === 0 ? expire(group, why) : null;
}
