import { freePorts } from '../../mesh/support/free-ports.ts';

/** Below `net.ipv4.ip_local_port_range`, above what needs a privilege. */
const FIRST_PORT = 7_400;
let given = 0;

/** `count` endpoints `host:port`, each once. */
export async function freeEndpoints(count: number): Promise<readonly string[]> {
  if (process.platform !== 'linux') {
    return (await freePorts('127.0.0.1', count)).map((port) => `127.0.0.1:${port}`);
  }
  const host = ownHost(process.pid);
  const first = FIRST_PORT + given;
  given += count;
  return Array.from({ length: count }, (_, i) => `${host}:${first + i}`);
}

/** Process ids have at most 22 bits: 7, 8 and 7 of them, none of them in 127.0.0.0/16. */
function ownHost(pid: number): string {
  return `127.${1 + ((pid >> 15) & 0x7f)}.${(pid >> 7) & 0xff}.${((pid & 0x7f) << 1) | 1}`;
}
