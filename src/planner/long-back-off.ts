/**
 * Stops the travels of a group that fails everywhere. Each eligible node has one try, and then the group backs off.
 *
 * A backoff ends in these ways, so that the group comes back when the cause has passed (P6):
 * - A node that was dead, ineligible or in standby during the backoff has a new try. So has a node that joins.
 * - An operator's order or a new definition clears the failures.
 * - The leader cannot see every cause. So it makes one more try after a time, which grows while the group fails.
 *
 * An epoch that has served for a minute was no failed try, and the count begins again after it.
 * Whatever gives a node another try, `back-off.ts` puts a pause before it.
 */

import { diskPasts } from '../cluster/disk-past.ts';
import { lookup } from '../cluster/queries.ts';
import type { GroupState, TakeoverFailure } from '../cluster/state.ts';
import { OWNER_RESTARTED } from '../lib/give-back.ts';
import type { Millis, NodeId } from '../lib/ids.ts';
import { nextTryMs, waitForRetry } from './back-off.ts';
import { remedyForData, type Wait, waiting } from './decision.ts';
import type { Candidate } from './placement.ts';
import { ageOf, type PlannerInput } from './planner-input.ts';

/** A backoff lasts `factor` times as long as the group has been failing. */
const BACKOFF = { shortestMs: 30_000, factor: 3, longestMs: 600_000 } as const;

/**
 * The storage or the network has failed, the next start gets more time (`owner/start-time.ts`), or the node has not
 * tried a restart (`crash.ts`).
 */
const EXCUSED: ReadonlySet<string> = new Set([
  'DISK_FENCED',
  'DISK_NOT_FOUND',
  'DISK_PATHS_LOST',
  'DISK_REGISTRATION_LOST',
  'DISK_SLOW',
  'FILESYSTEM_HUNG',
  'GATEWAY_SILENT',
  'LINK_DOWN',
  'PRIMARY_CRASHED',
  'START_TIMED_OUT',
  'TAKEOVER_TIMED_OUT',
  'WRITES_LOST',
]);
/** This many excused failures count as one try. Otherwise a node that calls itself eligible could fail without end. */
const EXCUSES = 3;

type DatedFailure = TakeoverFailure & { readonly sinceMs: Millis };

/** The node that gets the group next, or the wait for that. `best` is the first of `candidates`, and is eligible. */
export function nextTry(
  input: PlannerInput,
  group: GroupState,
  best: Candidate,
  candidates: readonly Candidate[],
): Candidate | Wait {
  const last = failureToRetry(group);
  if (last === null) return best;
  const eligible = candidates.filter((candidate) => candidate.eligible);
  const recent = recentFailures(input, group);
  const untried =
    last.code === OWNER_RESTARTED
      ? [best]
      : eligible.filter(({ node }) => hasAnotherTry(input, group, node, recent));
  const backoff = untried.length === 0 ? backoffOf(group, candidates) : null;
  if (backoff !== null) {
    const first = recent.find((failure) => eligible.some(({ node }) => node === failure.node));
    const lastMs = recent.at(-1)?.sinceMs ?? input.now;
    const untilMs = lastMs + backoffMs(lastMs - (first?.sinceMs ?? lastMs));
    if (input.now < untilMs) return { ...backoff, untilMs };
  }
  const next = (untried.length === 0 ? [best] : untried).map((candidate) => {
    return { candidate, fromMs: nextTryMs(input, group, candidate.node) ?? input.now };
  });
  const ready = next.find(({ fromMs }) => fromMs <= input.now);
  return ready?.candidate ?? waitForRetry(group, Math.min(...next.map(({ fromMs }) => fromMs)));
}

/** The failure that has ended the group's last epoch. Null: the next start is no retry. */
function failureToRetry({ failures, epoch, releaseReason }: GroupState): TakeoverFailure | null {
  const last = failures.at(-1);
  if (last?.epoch !== epoch) return null;
  // The group was told to go, so its failed stop says nothing about the next start.
  return releaseReason === 'move' || releaseReason === 'restart' ? null : last;
}

function recentFailures(input: PlannerInput, group: GroupState): readonly DatedFailure[] {
  const { failuresSinceMs, wellEpoch } = ageOf(input, group.definition.group);
  return group.failures
    .map((failure, at) => ({ ...failure, sinceMs: failuresSinceMs[at] ?? input.now }))
    .filter(({ epoch, code }) => epoch > wellEpoch && code !== OWNER_RESTARTED);
}

function hasAnotherTry(
  input: PlannerInput,
  group: GroupState,
  node: NodeId,
  recent: readonly DatedFailure[],
): boolean {
  const awayInEpoch = lookup(ageOf(input, group.definition.group).awayIn, node) ?? 0;
  const own = recent.filter((failure) => failure.node === node && failure.epoch > awayInEpoch);
  return own.length < EXCUSES && own.every((failure) => isExcused(group, failure));
}

/**
 * On NVMe, a crashed owner must leave the disk to another node, and that node's takeover may end the cause. With two
 * disks it may not: each node can get one disk and fail at the other, again and again.
 */
function isExcused(group: GroupState, { code, epoch }: TakeoverFailure): boolean {
  if (code !== 'LATE_WRITES_POSSIBLE') return EXCUSED.has(code);
  return Object.values(diskPasts(group)).every(({ fenced }) => fenced > epoch);
}

/**
 * Describes the backoff, if the group's last epoch has failed and so has each eligible node. Any node can tell that.
 * Only the leader knows whether a node has another try.
 */
export function backoffOf(group: GroupState, candidates: readonly Candidate[]): Wait | null {
  const { definition } = group;
  const last = failureToRetry(group);
  if (last === null || last.code === OWNER_RESTARTED) return null;
  if (candidates.some((candidate) => candidate.eligible && candidate.failures === 0)) return null;
  const dataRemedy = remedyForData(group);
  const detail = last.detail === '' ? '' : ` (${last.detail})`;
  const cause = `it has failed on every eligible node, last on ${last.node} with ${last.code}${detail}`;
  // Neither a repair nor another try gets the disk then.
  if (last.code === 'LATE_WRITES_POSSIBLE')
    return waiting(
      'GROUP_RESTS',
      `${cause}; how to allow one start: \`holdfast problems ${last.code}\``,
    );
  const mount = definition.resources.findLast(({ type }) => type === 'filesystem');
  const parts = [
    cause,
    ...(mount
      ? [`to repair it: \`holdfast maintenance --group ${definition.group} --up-to ${mount.name}\``]
      : []),
    dataRemedy ?? `to try again: \`holdfast cleanup ${definition.group}\``,
  ];
  return waiting('GROUP_RESTS', parts.join('; '));
}

function backoffMs(failingMs: Millis): Millis {
  return Math.min(Math.max(BACKOFF.shortestMs, BACKOFF.factor * failingMs), BACKOFF.longestMs);
}
