/**
 * A member's address, written `host:port`, with an IPv6 host in brackets. A host name works too. Each dial looks it
 * up, through `linux/network/name-lookup.ts`.
 */
import { isIP } from 'node:net';
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr';
import type { Member } from '../cluster/definition.ts';
import { parseWitnessAddress } from '../cluster/witness-address.ts';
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

/** The host of `host:port`, if it is a name. */
export function hostNameOf(text: string): string | null {
  const host = splitEndpoint(text)?.host;
  return host !== undefined && isIP(host) === 0 ? host : null;
}

/** The host names that a node needs to reach a majority. */
export function hostNamesOf(
  members: readonly Pick<Member, 'addresses'>[],
  witness: string | null | undefined,
): readonly string[] {
  const ofMembers = members.flatMap(({ addresses }) => Object.values(addresses));
  const names = ofMembers.flatMap((address) => hostNameOf(address) ?? []);
  const voter = parseWitnessAddress(witness ?? '');
  if (voter?.kind === 'network' && isIP(voter.host) === 0) names.push(voter.host);
  return [...new Set(names)];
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
