/** Whether an entry of a server's allow list can match only clients on the server's own machine. Pure. */

const OWN_MACHINE =
  /^(localhost(\.localdomain)?|samehost|::1(\/.*)?|127\.0\.0\.1(\/32|\/255\.255\.255\.255)?)$/i;

const isInLoopback = (address: string) => address.startsWith('127.');

/** @param ips the floating addresses; if one lies in the loopback network, its clients do too */
export function isLoopbackOnly(entry: string, ips: readonly string[]): boolean {
  return OWN_MACHINE.test(entry) || (isInLoopback(entry) && !ips.some(isInLoopback));
}
