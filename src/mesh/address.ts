/**
 * A member's address, written `host:port`, with an IPv6 host in brackets. A host name works too, but each
 * dial looks it up, and a look-up can block a thread that the log store needs.
 */
import { isIP } from 'node:net';
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr';
import { HoldfastError } from '../lib/error.ts';
import { type Endpoint, splitEndpoint } from '../linux/network/endpoint.ts';

/** In the mesh, an `Endpoint` is a libp2p node. */
export type Address = Endpoint;

/** @throws {HoldfastError} ADDRESS_INVALID */
export function parseAddress(text: string): Address {
  const address = splitEndpoint(text);
  if (address === null) throw new HoldfastError('ADDRESS_INVALID', { address: text });
  return address;
}

export function toMultiaddr(address: Address): Multiaddr {
  const family = isIP(address.host);
  const protocol = family === 4 ? 'ip4' : family === 6 ? 'ip6' : 'dns';
  return multiaddr(`/${protocol}/${address.host}/tcp/${address.port}`);
}

/**
 * Binds an outgoing connection to the interconnect's own address. Otherwise a dial could take the default
 * route over another network, and a dead interconnect would look alive.
 */
export function sourceAddress(own: Address): { readonly localAddress?: string } {
  return isIP(own.host) === 0 ? {} : { localAddress: own.host };
}
