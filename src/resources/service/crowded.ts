/**
 * Tells a silent server whose clients hold all its file descriptors from one that hangs, by asking the kernel.
 *
 * Only connections that the server has accepted and that the client still holds count. A hung server accepts no new
 * ones, so it stops being crowded when its clients give up. A process that a signal has stopped is found at once.
 *
 * Reference: proc_pid_limits(5).
 */
import { textOf } from '../../linux/disk/kernel-files.ts';
import { acceptedConnections } from '../../linux/network/listening.ts';
import { processesBelow } from '../../linux/process/cgroup.ts';
import { processStat } from '../../linux/process/process.ts';
import type { Site } from './port.ts';

/** Besides its socket, a client may cost a file and a connection to a backend. The server also keeps a reserve. */
const DESCRIPTORS_PER_CLIENT = 4;
const STOPPED = ['T', 't'];

/** False without a control group, because the server's processes are then unknown. */
export async function isCrowded(cgroup: string | null, { ips, port }: Site): Promise<boolean> {
  const pids = cgroup === null ? [] : processesBelow(cgroup);
  if (pids.some((pid) => STOPPED.includes(processStat(pid)?.state ?? ''))) return false;
  const limits = pids.flatMap(
    (pid) => /^Max open files +(\d+)/m.exec(textOf(`/proc/${pid}/limits`))?.[1] ?? [],
  );
  const descriptors = (await acceptedConnections(ips, port)) * DESCRIPTORS_PER_CLIENT;
  return limits.some((limit) => descriptors >= Number(limit));
}
