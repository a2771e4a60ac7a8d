/**
 * Asks the kernel why a server is silent, because a restart helps only if the server itself hangs.
 *
 * Reference: proc_pid_limits(5), proc_pid_io(5).
 */
import { textOf } from '../../linux/kernel-files.ts';
import { acceptedConnections } from '../../linux/network/listening.ts';
import { processesBelow } from '../../linux/process/cgroup.ts';
import { processStat } from '../../linux/process/process.ts';
import type { Site } from './port.ts';

/** Besides its socket, a client may cost a file and a connection to a backend. The server also keeps a reserve. */
const DESCRIPTORS_PER_CLIENT = 4;
/** More than a server writes into its logs while it hangs. */
const LARGE_WRITE_BYTES = 1 << 20;
const STOPPED = ['T', 't'];

/** When a healthy server of a type does not answer. */
export type Silences = {
  /** Without free file descriptors, it stops accepting connections instead of refusing them. */
  readonly isSilentWhenFull?: boolean;
  /** A process that copies a large file serves no other client meanwhile. */
  readonly isSilentWhileCopying?: boolean;
  /** It accepts a connection, and may then wait for this before it answers. */
  readonly mayWaitFor?: string;
};

/** Gives the reason for a silence. Null if the server counts as hung. */
type Explain = (silence: { readonly wasAccepted: boolean }) => Promise<string | null>;

/** Call this before the server is greeted. It counts as hung if a signal has stopped one of its processes. */
export function watchForSilence(type: Silences, site: Site, cgroup: string | null): Explain {
  const processes = () => (cgroup === null ? [] : processesBelow(cgroup));
  const writtenBefore = type.isSilentWhileCopying ? writtenBytes(processes()) : null;
  return async ({ wasAccepted }) => {
    const pids = processes();
    if (pids.some((pid) => STOPPED.includes(processStat(pid)?.state ?? ''))) return null;
    if (writtenBefore !== null && writtenBytes(pids) - writtenBefore >= LARGE_WRITE_BYTES)
      return 'it is busy with copying a large file';
    if (type.mayWaitFor && wasAccepted)
      return `it accepts clients, but is silent; check ${type.mayWaitFor}`;
    if (type.isSilentWhenFull && (await isCrowded(pids, site)))
      return 'clients hold all connections';
    return null;
  };
}

function writtenBytes(pids: readonly number[]): number {
  const counts = pids.map((pid) => /^wchar: (\d+)/m.exec(textOf(`/proc/${pid}/io`))?.[1] ?? 0);
  return counts.reduce<number>((sum, count) => sum + Number(count), 0);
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
