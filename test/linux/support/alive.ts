/** Whether a process runs. A zombie does not. */
import { processStat } from '../../../src/linux/process/process.ts';

export function isAlive(pid: number): boolean {
  const stat = processStat(pid);
  return stat !== null && stat.state !== 'Z';
}
