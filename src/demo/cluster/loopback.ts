/**
 * Endpoints that no other cluster on this machine uses. Linux answers on all of 127.0.0.0/8, so each process derives
 * an address of its own from its id.
 */

/** Below `net.ipv4.ip_local_port_range`, and away from the ports on which a real node or witness may listen. */
const FIRST_PORT = 27_400;
let given = 0;

/** `host:port`, and another one at each call. */
export function freeEndpoint(): string {
  return `${ownHost(process.pid)}:${FIRST_PORT + given++}`;
}

/** Process ids have at most 22 bits: 7, 8 and 7 of them, none of them in 127.0.0.0/16. */
function ownHost(pid: number): string {
  return `127.${1 + ((pid >> 15) & 0x7f)}.${(pid >> 7) & 0xff}.${((pid & 0x7f) << 1) | 1}`;
}
