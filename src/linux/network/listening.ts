/**
 * Reads the kernel's table of TCP sockets: where programs listen, and how many clients they have.
 *
 * Reference: Linux Documentation/networking/proc_net_tcp.rst.
 */
import { createReadStream } from 'node:fs';
import { BlockList, isIPv6 } from 'node:net';
import { endianness } from 'node:os';
import { lines } from '../lines.ts';

const ESTABLISHED = '01';
const LISTEN = '0A';
const LONGEST_LINE = 1_024;

/** The ports on which a program listens at all addresses. Empty if the kernel does not have this family. */
export async function portsOnAllAddresses(family: 4 | 6): Promise<ReadonlySet<number>> {
  const ports = new Set<number>();
  for await (const { hexAddress, port, state } of sockets(family)) {
    // The kernel lists the listeners first, and a busy server has very many connections.
    if (state !== LISTEN) break;
    if (/^0+$/.test(hexAddress)) ports.add(port);
  }
  return ports;
}

/** The ports at which a program would accept a connection to this address. */
export async function portsOpenAt(ip: string): Promise<readonly number[]> {
  const wanted = new BlockList();
  wanted.addAddress(ip, isIPv6(ip) ? 'ipv6' : 'ipv4');
  const ports = new Set<number>();
  for (const family of isIPv6(ip) ? ([6] as const) : ([4, 6] as const)) {
    for await (const { hexAddress, port, state } of sockets(family)) {
      if (state !== LISTEN) break;
      if (/^0+$/.test(hexAddress) || wanted.check(addressOf(hexAddress), `ipv${family}`))
        ports.add(port);
    }
  }
  return [...ports];
}

/**
 * Counts the open connections to a port of these addresses, except those that still wait for accept(2).
 * With `clientPort`, only connections from that port count.
 */
export async function acceptedConnections(
  ips: readonly string[],
  port: number | 'any',
  clientPort?: number,
): Promise<number> {
  const wanted = new BlockList();
  for (const ip of ips) wanted.addAddress(ip, isIPv6(ip) ? 'ipv6' : 'ipv4');
  let count = 0;
  for (const family of [4, 6] as const) {
    for await (const socket of sockets(family)) {
      if (port !== 'any' && socket.port !== port) continue;
      if (socket.state !== ESTABLISHED || socket.inode === '0') continue;
      if (clientPort !== undefined && socket.remotePort !== clientPort) continue;
      if (wanted.check(addressOf(socket.hexAddress), `ipv${family}`)) count += 1;
    }
  }
  return count;
}

/** The kernel prints an address as words of 32 bits, in the byte order of the machine. */
function addressOf(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  return bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
}

/** `hexAddress` and `port` are the local end. */
async function* sockets(family: 4 | 6) {
  const file = createReadStream(family === 4 ? '/proc/net/tcp' : '/proc/net/tcp6');
  try {
    for await (const line of lines(file, LONGEST_LINE)) {
      const fields = line.trim().split(/\s+/);
      const [row, local = '', remote = '', state] = fields;
      if (row === 'sl') continue;
      const [hexAddress = '', hexPort = ''] = local.split(':');
      const remotePort = Number.parseInt(remote.slice(-4), 16);
      yield { hexAddress, port: Number.parseInt(hexPort, 16), remotePort, state, inode: fields[9] };
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}
