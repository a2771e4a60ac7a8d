/** One trial of `mtu-watch.ts`, with ICMP echo. The pulse ignores these pings, because they have another length. */
import { randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import { type Address, parseAddress } from '../../../linux/network/address.ts';
import { EchoSocket } from '../../../linux/network/echo-socket.ts';
import { resolveHost } from '../../../linux/network/name-lookup.ts';
import { pathMtu } from '../../../linux/network/packet-size.ts';
import { parseAddress as parseEndpoint } from '../../../mesh/address.ts';

const TOKEN_BYTES = 8;
/** Of IP and ICMP. */
const HEADER_BYTES = { 4: 28, 6: 48 } as const;
/** The largest usual jumbo frame. Loopback allows much more. */
const MOST_BYTES = 9216;

/**
 * Sends a ping of the full MTU and a small one to each `host:port`. Returns that MTU for each address that has
 * answered only the small ping during `wait`. Rejects only if `wait` does.
 */
export async function lostLargePings(
  addresses: readonly string[],
  wait: () => Promise<void>,
): Promise<ReadonlyMap<string, number>> {
  // The mesh reports a bad address.
  const ips = await Promise.all(addresses.map((address) => ipOf(address).catch(() => null)));
  const sockets = new Map<Address['family'], EchoSocket | null>();
  const ping = (ip: Address, dataBytes: number): string => {
    const data = Buffer.alloc(dataBytes - (dataBytes % 2), randomBytes(TOKEN_BYTES));
    sockets.getOrInsertComputed(ip.family, () => EchoSocket.open(ip.family))?.send(ip, data);
    return tokenOf(data);
  };
  try {
    const trials = addresses.flatMap((address, at) => {
      const ip = ips[at];
      const mtu = ip && pathMtu(ip);
      if (!mtu) return [];
      const bytes = Math.min(mtu, MOST_BYTES);
      // The large ping goes first, so that a rate limit drops the small one.
      const large = ping(ip, bytes - HEADER_BYTES[ip.family]);
      return { address, bytes, large, small: ping(ip, TOKEN_BYTES) };
    });
    await wait();
    const echoes = new Set<string>();
    for (const socket of sockets.values())
      socket?.receive((data, isEcho) => isEcho && echoes.add(tokenOf(data)));
    const lost = trials.filter(({ large, small }) => echoes.has(small) && !echoes.has(large));
    return new Map(lost.map(({ address, bytes }) => [address, bytes]));
  } finally {
    for (const socket of sockets.values()) socket?.close();
  }
}

const tokenOf = (data: Buffer) => data.toString('hex', 0, TOKEN_BYTES);

async function ipOf(address: string): Promise<Address> {
  const { host } = parseEndpoint(address);
  return parseAddress(isIP(host) ? host : ((await resolveHost(host)) ?? ''));
}
