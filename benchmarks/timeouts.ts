/** The options `--detection` and `--lease`. Without them, a benchmark has the timeouts of a physical machine. */
import { DEFAULT_TIMEOUTS, objectionTo, type Timeouts } from '../src/cluster/timing.ts';
import { writtenTimeouts } from '../src/config/timeouts.ts';
import { readDuration } from '../src/lib/duration.ts';
import { LabError } from '../test/tools/lab/kernel/index.ts';

export function timeoutOptions(defaults: Timeouts = DEFAULT_TIMEOUTS) {
  const { detection, lease } = writtenTimeouts(defaults);
  return {
    detection: { type: 'string', default: detection },
    lease: { type: 'string', default: lease },
  } as const;
}

/** @throws LabError USAGE */
export function timeoutsFrom(values: Readonly<Record<'detection' | 'lease', string>>): Timeouts {
  const timeouts = {
    detectionMs: readDuration(values.detection) ?? 0,
    leaseMs: readDuration(values.lease) ?? 0,
  };
  const objection = objectionTo(timeouts);
  if (objection !== null) throw new LabError('USAGE', `${objection.detail}, and needs a unit`);
  return timeouts;
}
