/** Names the machine behind a client's address, for limits that each client has by itself. */

/** One machine can use all addresses of an IPv6 /64 network, so they count as one source. */
export function sourceOf(address = ''): string {
  if (/^(::ffff:)?[\d.]*$/.test(address)) return address.replace('::ffff:', '');
  const [head = [], tail = []] = address.split('::').map((half) => half.split(':').filter(Boolean));
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => '0');
  return `${[...head, ...zeros, ...tail].slice(0, 4).join(':')}::/64`;
}
