/**
 * The two timeouts of the cluster, and the others that follow from them. `detection` is for machines, and `lease` for
 * all that processes do.
 *
 * A change takes up to three entries, so that nodes which apply them at different moments still fit together:
 *
 * 1. `set-timeouts` puts the longer timeouts in force, with the shorter heartbeat interval.
 * 2. `advance-timeouts` puts the wanted timeouts in force.
 * 3. If the lease got shorter, another `advance-timeouts` says that the last long lease is over.
 *
 * Reference: src/cluster/README.md, "The timeouts" and "Changing the timeouts".
 */
import type { z } from 'zod';
import { writtenDuration } from '../lib/duration.ts';
import type { Millis } from '../lib/ids.ts';
import { counter, fields, finite } from '../lib/schema.ts';

const time = finite.positive();

export const timeoutsSchema = fields({ detectionMs: time, leaseMs: time });
export type Timeouts = z.infer<typeof timeoutsSchema>;

export const DEFAULT_TIMEOUTS: Timeouts = { detectionMs: 100, leaseMs: 6_000 };
/** A host pauses its guests, for example during a snapshot. */
export const VIRTUAL_MACHINE_TIMEOUTS: Timeouts = { ...DEFAULT_TIMEOUTS, detectionMs: 1_000 };

export const LEAST_TIMEOUTS: Timeouts = { detectionMs: 50, leaseMs: 300 };
/** A longer lease probably has a wrong unit. */
const LONGEST_LEASE_MS: Millis = 600_000;
export const DETECTIONS_IN_A_LEASE = 3;

/** The detail of TIMEOUTS_INVALID, with the key to change. Null: a cluster can run with these timeouts. */
export function objectionTo({ detectionMs, leaseMs }: Timeouts) {
  const must = (key: 'detection' | 'lease', bound: string, ms: Millis) => ({
    key,
    detail: `\`${key}\` must be ${bound} ${writtenDuration(ms)}`,
  });
  const leastLeaseMs = Math.max(LEAST_TIMEOUTS.leaseMs, DETECTIONS_IN_A_LEASE * detectionMs);
  if (detectionMs < LEAST_TIMEOUTS.detectionMs)
    return must('detection', 'at least', LEAST_TIMEOUTS.detectionMs);
  if (leaseMs < leastLeaseMs) return must('lease', 'at least', leastLeaseMs);
  return leaseMs > LONGEST_LEASE_MS ? must('lease', 'at most', LONGEST_LEASE_MS) : null;
}

/** Formulas use these letters: D detectionMs, L leaseMs, H heartbeatMs, W teardownMs, ρ clockDrift. */
export type DerivedTimeouts = Readonly<ReturnType<typeof deriveTimeouts>>;

/** `shortestLeaseMs`: see `Timing`. */
export function deriveTimeouts({ detectionMs, leaseMs }: Timeouts, shortestLeaseMs = leaseMs) {
  const sixthMs = Math.round(leaseMs / 6);
  const heartbeatMs = Math.min(1_000, Math.round(shortestLeaseMs / 6));
  const teardownMs = Math.min(400, sixthMs);
  // An owner keeps its lease while the voters replace a leader that hangs. The election gets the second W.
  const silenceMs = leaseMs - Math.min(1_000, sixthMs) - 2 * teardownMs;
  return {
    detectionMs,
    leaseMs,
    /** A dark owner falls silent within this time. */
    shortWaitMs: detectionMs / 2,
    /** Each heartbeat also renews the lease. */
    heartbeatMs,
    /** A daemon that sends no heartbeat for this long is suspect. */
    silenceMs,
    electionTimeoutMs: silenceMs,
    electionGapMs: Math.floor(Math.min(0.3 * detectionMs, teardownMs / 4)),
    checkQuorumMs: silenceMs + teardownMs,
    /** Budget for bringing addresses and applications down. */
    teardownMs,
    /** From the soft to the hard expiry. */
    quorumLossGraceMs: Math.max(2_000, 2 * leaseMs),
    /** How often a node checks whether it could take a group. */
    preflightIntervalMs: Math.min(2_000, Math.max(1_000, leaseMs)),
    /** Two clocks of the cluster never drift apart faster than this. */
    clockDrift: 0.001,
  };
}

/** News and repeated requests wait this long, and not for the next heartbeat. */
export function soonMs({ heartbeatMs }: Pick<DerivedTimeouts, 'heartbeatMs'>): Millis {
  return Math.min(200, heartbeatMs);
}

export const timingSchema = fields({
  /** Grows with each step of a change. */
  revision: counter,
  inForce: timeoutsSchema,
  wanted: timeoutsSchema,
  /** A node may expect the heartbeats of this lease. Null: the wanted timeouts are in force. */
  shortestLeaseMs: time.nullable(),
  /** No running lease was granted for longer. At least `inForce.leaseMs`. */
  longestLeaseMs: time,
});
export type Timing = z.infer<typeof timingSchema>;

export function firstTiming(wanted: Timeouts): Timing {
  const leases = { shortestLeaseMs: null, longestLeaseMs: wanted.leaseMs };
  return { revision: 1, inForce: wanted, wanted, ...leases };
}

/** The first step of a change. It may interrupt another change. */
export function beginChange(timing: Timing, wanted: Timeouts): Timing {
  const { detectionMs, leaseMs } = timing.inForce;
  return {
    revision: timing.revision + 1,
    inForce: {
      detectionMs: Math.max(detectionMs, wanted.detectionMs),
      leaseMs: Math.max(leaseMs, wanted.leaseMs),
    },
    wanted,
    shortestLeaseMs: Math.min(timing.shortestLeaseMs ?? leaseMs, wanted.leaseMs),
    longestLeaseMs: Math.max(timing.longestLeaseMs, wanted.leaseMs),
  };
}

/** The next step of a change. Null: no change is under way. */
export function nextStep(timing: Timing): Timing | null {
  const { wanted, shortestLeaseMs, longestLeaseMs } = timing;
  const next = { ...firstTiming(wanted), revision: timing.revision + 1 };
  if (shortestLeaseMs !== null) return { ...next, longestLeaseMs };
  return longestLeaseMs === wanted.leaseMs ? null : next;
}
