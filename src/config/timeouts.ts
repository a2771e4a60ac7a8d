/** Reads and writes `timeouts:`, in the file of a node and in the file of `holdfast apply`. */
import { DEFAULT_TIMEOUTS, objectionTo, type Timeouts } from '../cluster/timing.ts';
import { writtenDuration } from '../lib/duration.ts';
import { PROBLEMS } from '../lib/problems.ts';
import { timeoutsSchema } from './schema.ts';
import { readPart, valueAt } from './shape.ts';
import type { Source } from './source.ts';

/** A missing key keeps its `current` value. Undefined: the file has no timeouts, or `source` has their fault. */
export function readTimeouts(source: Source, current = DEFAULT_TIMEOUTS): Timeouts | undefined {
  const raw = valueAt(source.value, 'timeouts');
  const read = raw === undefined ? null : readPart(source, ['timeouts'], raw, timeoutsSchema);
  if (read === null) return undefined;
  const { detection: detectionMs = current.detectionMs, lease: leaseMs = current.leaseMs } = read;
  const objection = objectionTo({ detectionMs, leaseMs });
  if (objection === null) return { detectionMs, leaseMs };
  const { key, detail } = objection;
  source.error('TIMEOUTS_INVALID', ['timeouts', key], detail, PROBLEMS.TIMEOUTS_INVALID.remedy);
  return undefined;
}

export function writtenTimeouts({ detectionMs, leaseMs }: Timeouts) {
  return { detection: writtenDuration(detectionMs), lease: writtenDuration(leaseMs) };
}
