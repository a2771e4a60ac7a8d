/** Whether an entry of a server's allow list can match only clients on the server's own machine. Pure. */

const NAMES = /^(localhost(\.localdomain)?|samehost|::1(\/.*)?)$/i;
/** As in `127.0.0.1`, `127.0.0.0/8`, `127.%` and `127.`. The group is the part that an address must begin with. */
const NETWORK = /^(127(?:\.\d+)*?)(?:(?:\.0)*\/.+|\.%?|)$/;

/** An entry that covers a floating address does not count, because the operator admits the clients of that address. */
export function isLoopbackOnly(entry: string, ips: readonly string[]): boolean {
  const prefix = NETWORK.exec(entry)?.[1];
  if (prefix === undefined) return NAMES.test(entry);
  return !ips.some((ip) => `${ip}.`.startsWith(`${prefix}.`));
}
