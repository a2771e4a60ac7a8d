/**
 * The times of the cluster, as the log commits them. A change takes up to three entries, so that nodes
 * which apply them at different moments still fit together:
 *
 * 1. `set-times` puts a bridge in force: the longer lease and timeouts, and the shorter intervals.
 * 2. `advance-times` puts the wanted times in force.
 * 3. If the lease got shorter, another `advance-times` says that the last long lease is over.
 *
 * `config/times.ts` checks the figures against each other. Reference: src/README.md, "Changing the times".
 */
import { z } from 'zod';
import { counter, fields, finite, table } from '../lib/schema.ts';

export const MAX_CLOCK_DRIFT = 0.05;
/** A longer time is probably a wrong unit. */
export const MAX_TIME_MS = 3_600_000;
const time = z.number().positive();

export const timesSchema = fields({
  heartbeatMs: time,
  detectionMs: time,
  electionTimeoutMs: time,
  electionGapMs: time,
  checkQuorumMs: time,
  leaseMs: time,
  leaseRenewMs: time,
  /** Budget for bringing addresses and application down. */
  teardownMs: time,
  /** From soft to hard expiry. */
  quorumLossGraceMs: time,
  /** How often the owner reads the keys of its disks. */
  defendIntervalMs: time,
  /** How often a node checks whether it could take a group. */
  fitnessIntervalMs: time,
  /** ρ: two clocks of the cluster never drift apart faster than this. */
  clockDrift: z.number().min(0).max(MAX_CLOCK_DRIFT),
});
/** Formulas use these letters: H heartbeatMs, D detectionMs, L leaseMs, R leaseRenewMs, W teardownMs. */
export type Times = z.infer<typeof timesSchema>;

/** The key of each figure under `times:`. */
export const TIMES_KEYS = {
  heartbeatMs: 'heartbeat',
  detectionMs: 'detection',
  electionTimeoutMs: 'election-timeout',
  electionGapMs: 'election-gap',
  checkQuorumMs: 'check-quorum',
  leaseMs: 'lease',
  leaseRenewMs: 'lease-renew',
  teardownMs: 'teardown',
  quorumLossGraceMs: 'quorum-loss-grace',
  defendIntervalMs: 'defend-interval',
  fitnessIntervalMs: 'fitness-interval',
  clockDrift: 'clock-drift',
} as const satisfies Readonly<Record<keyof Times, string>>;

const delaysSchema = fields({
  /** How long the scheduler delays the sending or the reading of a heartbeat. */
  latenessMs: finite,
  roundTripMs: finite,
  /** One synced write to the disk of the log. */
  syncMs: finite,
});
export type Delays = z.infer<typeof delaysSchema>;

/** The times tolerate the `assumed` delays. `observed` holds the delays of each member that led to them. */
const measured = fields({ assumed: delaysSchema, observed: table(delaysSchema) }).nullable();

/** With `measured` null, the times stay until an operator changes them. */
export const wantedTimesSchema = fields({ times: timesSchema, measured });
export type WantedTimes = z.infer<typeof wantedTimesSchema>;

export const timingSchema = fields({
  /** Grows with each step of a change. */
  revision: counter,
  inForce: timesSchema,
  wanted: wantedTimesSchema,
  /** No running lease was granted for longer. At least `inForce.leaseMs`. */
  longestLeaseMs: time,
});
export type Timing = z.infer<typeof timingSchema>;

/** The times of a file. With `measured`, they are only the beginning. */
export function wantedOf({
  times,
  measured,
}: {
  readonly times: Times;
  readonly measured?: Delays | undefined;
}): WantedTimes {
  return { times, measured: measured === undefined ? null : { assumed: measured, observed: {} } };
}

export function firstTiming(wanted: WantedTimes): Timing {
  return { revision: 1, inForce: wanted.times, wanted, longestLeaseMs: wanted.times.leaseMs };
}

/** The first step of a change. It may interrupt another change. */
export function beginChange(timing: Timing, wanted: WantedTimes): Timing {
  const inForce = bridge(timing.inForce, wanted.times);
  const longestLeaseMs = Math.max(timing.longestLeaseMs, inForce.leaseMs);
  return { revision: timing.revision + 1, inForce, wanted, longestLeaseMs };
}

/** The next step of a change. Null: no change is under way. */
export function nextStep(timing: Timing): Timing | null {
  const { times } = timing.wanted;
  const revision = timing.revision + 1;
  if (differingTimes(timing.inForce, times).length > 0)
    return { ...timing, revision, inForce: times };
  if (timing.longestLeaseMs === times.leaseMs) return null;
  return { ...timing, revision, longestLeaseMs: times.leaseMs };
}

export function differingTimes(one: Times, other: Times): readonly (keyof Times)[] {
  if (one === other) return [];
  return (Object.keys(one) as (keyof Times)[]).filter((figure) => one[figure] !== other[figure]);
}

/** The longer of each two timeouts. No promise about leases or disks depends on these figures. */
export function longerTimeouts(one: Times, other: Times) {
  return {
    detectionMs: Math.max(one.detectionMs, other.detectionMs),
    electionTimeoutMs: Math.max(one.electionTimeoutMs, other.electionTimeoutMs),
    electionGapMs: Math.max(one.electionGapMs, other.electionGapMs),
    checkQuorumMs: Math.max(one.checkQuorumMs, other.checkQuorumMs),
  };
}

/** A node with these times suspects no node with the old or the new ones, and neither suspects it. */
function bridge(from: Times, to: Times): Times {
  const teardownMs = Math.max(from.teardownMs, to.teardownMs);
  return {
    ...to,
    ...longerTimeouts(from, to),
    heartbeatMs: Math.min(from.heartbeatMs, to.heartbeatMs),
    leaseRenewMs: Math.min(from.leaseRenewMs, to.leaseRenewMs),
    leaseMs: Math.max(from.leaseMs - from.teardownMs, to.leaseMs - to.teardownMs) + teardownMs,
    teardownMs,
  };
}
