/** The early releases had twelve times. Two of them remain, and the others now follow from those. */
import { z } from 'zod';
import {
  DEFAULT_TIMEOUTS,
  DETECTIONS_IN_A_LEASE,
  LEAST_TIMEOUTS,
  type Timeouts,
} from '../cluster/timing.ts';
import { duration } from '../resources/values.ts';
import { readAs } from './read.ts';

const PROFILES = {
  fast: { detectionMs: 140, leaseMs: 260 },
  safe: { detectionMs: 1_000, leaseMs: 2_100 },
} as const satisfies Record<string, Timeouts>;

/** A number without a unit meant milliseconds. */
const time = z.union([z.number(), duration]).optional();

const fileSchema = z.object({
  profile: z.enum(['fast', 'safe']).optional(),
  times: z.union([z.literal('measured'), z.object({ detection: time, lease: time })]).optional(),
});

/** The times in a log entry or a snapshot. */
export const committedTimesSchema = z
  .object({ times: z.object({ detectionMs: z.number(), leaseMs: z.number() }) })
  .transform(({ times }) => nearestAllowed(times));

/** What `profile:` and `times:` say. Null: the file has neither. @throws HoldfastError CONFIG_INVALID */
export function timeoutsInFile(file: unknown): Timeouts | null {
  const { profile, times } = readAs(fileSchema, file, 'CONFIG_INVALID');
  if (profile === undefined && times === undefined) return null;
  if (times === 'measured') return nearestAllowed(PROFILES[profile ?? 'safe']);
  const { detectionMs, leaseMs } = PROFILES[profile ?? 'fast'];
  return nearestAllowed({
    detectionMs: times?.detection ?? detectionMs,
    leaseMs: times?.lease ?? leaseMs,
  });
}

/** Today the grace after a loss of the majority follows from the lease, so a lease gets at least today's default. */
function nearestAllowed(old: Timeouts): Timeouts {
  const detectionMs = Math.ceil(Math.max(old.detectionMs, LEAST_TIMEOUTS.detectionMs));
  const leastLeaseMs = Math.max(DEFAULT_TIMEOUTS.leaseMs, DETECTIONS_IN_A_LEASE * detectionMs);
  return { detectionMs, leaseMs: Math.ceil(Math.max(old.leaseMs, leastLeaseMs)) };
}
