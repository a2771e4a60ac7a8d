/**
 * The rule for an owner that is alive and gets no lease. It can show nothing to clients, and no timeout of a resource
 * runs meanwhile. Its guardian may not start, its packet filter may refuse, or the leader's grants may not reach it.
 *
 * The leader does not need the cause. After a time in which the owner could have replaced its guardian, the leader
 * commits a failure in the owner's place. The group then backs off as after any other failure (`long-back-off.ts`).
 * The next owner fences and waits for the old lease as usual, so a wrong verdict breaks no guarantee.
 *
 * Reference: src/planner/README.md, "An owner without a lease".
 */
import type { GroupState } from '../cluster/state.ts';
import { durationText } from '../lib/duration.ts';
import type { Millis, NodeId } from '../lib/ids.ts';
import { type Decision, type Wait, waiting } from './decision.ts';
import { waitForExtension } from './extension.ts';
import { type Candidate, candidatesFor, explain } from './placement.ts';
import { ageOf, type PlannerInput } from './planner-input.ts';
import { whyRestartIsUnsafe } from './unsafe-restart.ts';

const CODE = 'OWNER_WITHOUT_LEASE';
/** A new guardian needs its time even if the lease is short. */
const SHORTEST_LIMIT_MS: Millis = 6_000;

/** Null: the owner has a lease, or has only just asked for one. */
export function planWithoutLease(
  input: PlannerInput,
  group: GroupState,
  owner: NodeId,
): Decision | null {
  const { now, timeouts, state } = input;
  const name = group.definition.group;
  const { noLeaseSinceMs } = ageOf(input, name);
  if (noLeaseSinceMs === undefined || now < noLeaseSinceMs + timeouts.heartbeatMs) return null;
  const extended = waitForExtension(state, group);
  if (extended !== null) return extended;
  // The frozen application may still thaw, but no node could start it again.
  const unsafe = whyRestartIsUnsafe(state, group, { except: ['timeouts'] });
  if (unsafe !== null) return waiting('RESTART_UNSAFE', unsafe);
  const others = candidatesFor(input, group).filter(({ node }) => node !== owner);
  const wait = waitForLease(owner, others);
  if (others[0]?.eligible !== true) return wait;
  const limitMs = Math.max(2 * (timeouts.leaseMs ?? 0), SHORTEST_LIMIT_MS);
  const untilMs = noLeaseSinceMs + limitMs;
  if (now < untilMs || !input.appliedOwnTerm) return { ...wait, untilMs };
  const detail = `${owner} has had no lease for ${durationText(limitMs)}, so ${input.self} has taken the group from it`;
  const failure = { group: name, expectedEpoch: group.epoch, node: owner, code: CODE, detail };
  return { kind: 'propose', key: `fail:${name}`, command: { kind: 'takeover-failed', ...failure } };
}

/** `others`: the members but the owner, the best one first. */
export function waitForLease(owner: NodeId, others: readonly Candidate[]): Wait {
  const outlook =
    others[0]?.eligible === true
      ? 'the group moves if that lasts'
      : `no move helps (${explain(others) || 'there is no other node'})`;
  return waiting(CODE, `${owner} waits for a lease; ${outlook}`);
}
