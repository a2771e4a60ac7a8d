/**
 * Estimates how long clients would wait if the owner of a group lost its power now.
 *
 * Only a group with a database that reports its log gets an estimate. Of any other application, Holdfast does not know
 * how long it recovers.
 */
import type { GroupState, HistoryEntry } from '../../cluster/state.ts';
import type { DerivedTimeouts } from '../../cluster/timing.ts';
import type { GroupId, Millis } from '../../lib/ids.ts';
import { allowsShortWait } from '../../planner/short-wait.ts';
import { workedMs } from '../../planner/timeline.ts';
import { classOf } from '../../resources/manifests.ts';
import type { FailoverEstimate } from '../api/operator.ts';

export type EstimateFacts = {
  /** From the owner's heartbeat. */
  readonly recoveryMs: Millis;
  /** From `lastTakeovers`. */
  readonly lastTakeover: HistoryEntry | undefined;
  readonly hasPulse: boolean;
  readonly timeouts: Pick<DerivedTimeouts, 'detectionMs' | 'shortWaitMs' | 'leaseMs'>;
};

/** The newest `serving` of each group. A boot is left out, because it may have created the database. */
export function lastTakeovers(
  history: readonly HistoryEntry[],
): ReadonlyMap<GroupId, HistoryEntry> {
  const takeovers = new Map<GroupId, HistoryEntry>();
  for (const line of history) {
    const isWhole = line.event === 'serving' && line.reason !== 'boot' && line.upTo === undefined;
    if (isWhole && line.group !== null) takeovers.set(line.group, line);
  }
  return takeovers;
}

export function failoverEstimate(
  { definition }: Pick<GroupState, 'definition'>,
  { recoveryMs, lastTakeover, hasPulse, timeouts }: EstimateFacts,
): FailoverEstimate {
  const isQuick = hasPulse && allowsShortWait(definition, classOf);
  const waitMs = isQuick ? timeouts.detectionMs + timeouts.shortWaitMs : timeouts.leaseMs;
  const steps = lastTakeover?.timings.filter(({ phase }) => phase !== 'recover');
  const takeoverMs = steps === undefined ? null : Math.round(workedMs(steps));
  return { totalMs: waitMs + (takeoverMs ?? 0) + recoveryMs, waitMs, takeoverMs, recoveryMs };
}
