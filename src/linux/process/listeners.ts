/**
 * Asks the kernel whether a process waits for clients. Each network namespace has its own tables of sockets, so they
 * are read through the process, which may run in a container.
 *
 * Reference: proc_pid_net(5), proc_pid_fd(5).
 */
import { readFile } from '../files.ts';
import { linkOf, namesIn } from '../kernel-files.ts';
import { Slices } from './slices.ts';

/** Each finds the inode of a server's socket. The state is TCP_LISTEN, or for UDP that without a peer. */
const TCP = /^ *\d+: \S+ \S+ 0A(?: +\S+){5} +(\d+)/gm;
const UDP = /^ *\d+: \S+ \S+ 07(?: +\S+){5} +(\d+)/gm;
/** The flag is __SO_ACCEPTCON, and the type is SOCK_STREAM. */
const UNIX = /^\w+: \w+ \w+ 00010000 0001 \w+ +(\d+)/gm;
const TABLES = { tcp: TCP, tcp6: TCP, udp: UDP, udp6: UDP, unix: UNIX };

export async function isAnyListening(pids: readonly number[]): Promise<boolean> {
  const slices = new Slices();
  const sockets = new Set<string>();
  /** One process for each network namespace. */
  const readers = new Map<string, number>();
  for (const pid of pids) {
    for (const fd of namesIn(`/proc/${pid}/fd`)) {
      await slices.next();
      const inode = /^socket:\[(\d+)\]$/.exec(linkOf(`/proc/${pid}/fd/${fd}`))?.[1];
      if (inode === undefined) continue;
      sockets.add(inode);
      readers.set(linkOf(`/proc/${pid}/ns/net`), pid);
    }
  }
  for (const pid of readers.values()) {
    for (const [name, server] of Object.entries(TABLES)) {
      // The process may have ended, and the kernel may lack IPv6.
      const table = await readFile(`/proc/${pid}/net/${name}`, 'latin1').catch(() => '');
      if (table.matchAll(server).some(([, inode = '']) => sockets.has(inode))) return true;
    }
  }
  return false;
}
