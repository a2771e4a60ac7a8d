import { readFileSync } from 'node:fs';
import { TICK_MS } from './clock-tick.ts';

/** The CPU time of a process of this machine, without its children (proc_pid_stat(5)). */
export function processorMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/.*\) /, '').split(' ');
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}
