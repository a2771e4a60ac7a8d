/**
 * Finds processes by the name of their program. It reads only /proc, and never touches a disk that they use.
 *
 * Reference: proc(5) `comm`, `cwd`, `ns/mnt`.
 */
import { linkOf, namesIn, textOf } from '../disk/kernel-files.ts';
import { markOf, type ProcessMark } from './process.ts';
import { Slices } from './slices.ts';

export type FoundProcess = ProcessMark & {
  readonly program: string;
  /** Its working directory, without links. */
  readonly directory: string;
  readonly uid: number;
};

/**
 * The living processes of these programs, oldest first. It leaves out the children of this process, and those in
 * another mount namespace, where a path means something else.
 */
export async function findProcesses(programs: readonly string[]): Promise<readonly FoundProcess[]> {
  const namespace = linkOf('/proc/self/ns/mnt');
  const slices = new Slices();
  const found: FoundProcess[] = [];
  for (const pid of namesIn('/proc').map(Number).filter(Number.isInteger)) {
    await slices.next();
    const program = textOf(`/proc/${pid}/comm`);
    if (!programs.includes(program) || linkOf(`/proc/${pid}/ns/mnt`) !== namespace) continue;
    const mark = markOf(pid);
    if (mark === null || statusOf(pid, 'PPid') === process.pid) continue;
    const directory = linkOf(`/proc/${pid}/cwd`);
    found.push({ ...mark, program, directory, uid: statusOf(pid, 'Uid') });
  }
  return found.sort((a, b) => a.startTicks - b.startTicks || a.pid - b.pid);
}

function statusOf(pid: number, field: 'PPid' | 'Uid'): number {
  const line = new RegExp(`^${field}:\\s*(\\d+)`, 'm');
  return Number(line.exec(textOf(`/proc/${pid}/status`))?.[1]);
}
