/**
 * Converts between the size of a database's log and the time of its crash recovery, at a fixed rate.
 *
 * The true rate depends on the disk, the CPU and the workload, and only a recovery shows it. So each type assumes
 * a slow machine, and an operator who has measured more sets `recovery-rate`.
 */
import type { ResourceDefinition } from '../../cluster/definition.ts';
import { assertDefined } from '../../lib/assert.ts';
import type { Millis } from '../../lib/ids.ts';
import { MANIFESTS } from '../manifests.ts';

export const MIB = 2 ** 20;
/** A finer estimate would pretend to be exact, and would change at each check. */
const STEP_MS: Millis = 100;

type Database = Pick<ResourceDefinition, 'type'> & {
  readonly parameters: Partial<Record<'recovery-time' | 'recovery-rate', number>>;
};

/** The most log that a recovery can replay within `recovery-time`. Infinity: the resource has no such target. */
export function logLimitBytes(database: Database): number {
  const targetMs = database.parameters['recovery-time'];
  return targetMs === undefined ? Infinity : Math.floor(targetMs * bytesPerMs(database));
}

/** How long the replay of this much log takes. */
export function recoveryMs(database: Database, logBytes: number): Millis {
  return STEP_MS * Math.round(logBytes / bytesPerMs(database) / STEP_MS);
}

function bytesPerMs({ type, parameters }: Database): number {
  const rate = parameters['recovery-rate'] ?? MANIFESTS.get(type)?.service?.recoveryRate;
  return (assertDefined(rate, `the recovery rate of ${type}`) * MIB) / 1_000;
}
