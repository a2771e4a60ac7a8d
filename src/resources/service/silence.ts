/**
 * Asks the kernel why a server is silent, because a restart helps only if the server itself hangs.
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

/** When a healthy server of a type does not answer. */
export type Silences = {
  /** Without free file descriptors, it stops accepting connections instead of refusing them. */
  readonly isSilentWhenFull?: boolean;
  /** It accepts a connection, and may then wait for this before it answers. */
  readonly mayWaitFor?: string;
};

type Silence = {
  readonly site: Site;
  readonly cgroup: string | null;
  readonly wasAccepted: boolean;
};

/** Null if the server counts as hung. That is always so if a signal has stopped one of its processes. */
export async function explainSilence(
  type: Silences,
  { site, cgroup, wasAccepted }: Silence,
): Promise<string | null> {
  const pids = cgroup === null ? [] : processesBelow(cgroup);
  if (pids.some((pid) => STOPPED.includes(processStat(pid)?.state ?? ''))) return null;
  if (type.mayWaitFor && wasAccepted)
    return `it accepts clients, but is silent; check ${type.mayWaitFor}`;
  if (type.isSilentWhenFull && (await isCrowded(pids, site))) return 'clients hold all connections';
  return null;
}

/** A hung server accepts no new connections, so it stops being crowded when its clients give up. */
async function isCrowded(pids: readonly number[], { ips }: Site): Promise<boolean> {
  const limits = pids.flatMap(
    (pid) => /^Max open files +(\d+)/m.exec(textOf(`/proc/${pid}/limits`))?.[1] ?? [],
  );
  // The operator's settings may open more ports.
  const descriptors = (await acceptedConnections(ips, 'any')) * DESCRIPTORS_PER_CLIENT;
  return limits.some((limit) => descriptors >= Number(limit));
}
