/**
 * Lists the TCP ports on which a program listens at all addresses of the machine.
 *
 * Reference: Linux Documentation/networking/proc_net_tcp.rst.
 */
import { createReadStream } from 'node:fs';
import { lines } from '../lines.ts';

const LISTEN = '0A';
const LONGEST_LINE = 1_024;

/** Empty if the kernel does not have this family. */
export async function portsOnAllAddresses(family: 4 | 6): Promise<ReadonlySet<number>> {
  const ports = new Set<number>();
  const file = createReadStream(family === 4 ? '/proc/net/tcp' : '/proc/net/tcp6');
  try {
    for await (const line of lines(file, LONGEST_LINE)) {
      const [row, local = '', , state] = line.trim().split(/\s+/);
      if (row === 'sl') continue;
      // The kernel lists the listeners first, and a busy server has very many connections.
      if (state !== LISTEN) break;
      const [, port] = /^0+:(\w+)$/.exec(local) ?? [];
      if (port !== undefined) ports.add(Number.parseInt(port, 16));
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
  return ports;
}
