/**
 * Tells whether this host is short of processor time. Uses the load average if the kernel has no pressure figures.
 *
 * Reference: Linux Documentation/accounting/psi.rst; proc(5) `/proc/loadavg`.
 */
import { availableParallelism, loadavg } from 'node:os';
import { textOf } from '../disk/kernel-files.ts';

/** Per cent of the last ten seconds in which some process waited for a processor. */
const WAITING_PERCENT = 60;
/** Runnable processes for each processor, over the last minute. */
const RUNNABLE_EACH = 3;

export function isLoaded(): boolean {
  const waiting = cpuPressure(textOf('/proc/pressure/cpu'));
  if (waiting !== null) return waiting > WAITING_PERCENT;
  const [minute = 0] = loadavg();
  return minute / availableParallelism() > RUNNABLE_EACH;
}

/** The figure `some avg10` of a pressure file, or null when it is not one. */
export function cpuPressure(text: string): number | null {
  const found = /^some avg10=(\d+(?:\.\d+)?)/m.exec(text)?.[1];
  return found === undefined ? null : Number(found);
}
