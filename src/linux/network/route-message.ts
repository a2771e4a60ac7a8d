/**
 * Encodes a route for rtnetlink. Holdfast's routes have their own protocol numbers (`ip route show proto 212`).
 *
 * Reference: rtnetlink(7), linux/rtnetlink.h.
 */
import { HoldfastError } from '../../lib/error.ts';
import { type Address, familyNumber, parseAddress } from './address.ts';
import { attribute, uint32 } from './netlink.ts';

export const RTM_NEWROUTE = 24;
export const RTM_DELROUTE = 25;
export const RTM_GETROUTE = 26;
export const RTA_DST = 1;
export const RTA_OIF = 4;
export const RTA_GATEWAY = 5;
export const RTA_PRIORITY = 6;
export const RTA_PREFSRC = 7;
export const RTA_TABLE = 15;
export const MAIN_TABLE = 254;
const RT_TABLE_UNSPEC = 0;
const RTN_UNICAST = 1;

export const SCOPES = { universe: 0, link: 253, nowhere: 255 } as const;

/** Whose a route is: a `route` resource's, or that of the network of a floating address. */
export const PROTOCOLS = { resource: 212, floating: 213 } as const;

/** The metric of a route that is used only where there is no other. */
export const LAST_METRIC = 0xffff_ffff;

export type Route = {
  /** `198.51.100.0/24`, `2001:db8:1::/48`, or `0.0.0.0/0` and `::/0`. */
  readonly destination: string;
  readonly device: string;
  readonly gateway: string | null;
  /** Which of its addresses this host uses for what it sends along here. */
  readonly source: string | null;
  /** 0: the kernel's default. */
  readonly metric: number;
  readonly table: number | null;
};

/** The network in which an address lies. Unlike that of an address, its prefix may be 0. */
export function parseNetwork(text: string): Address {
  const [host = '', length = ''] = text.split('/');
  const address = parseAddress(host);
  const prefix = length === '' ? address.prefix : Number(length);
  if (!Number.isInteger(prefix) || prefix < 0 || prefix > address.prefix) {
    throw new HoldfastError('FLOATING_ADDRESS_INVALID', { address: text });
  }
  const bytes = address.bytes.map((byte, place) => {
    const kept = Math.min(8, Math.max(0, prefix - 8 * place));
    return byte & ~(0xff >> kept);
  });
  return { ...address, bytes, prefix };
}

/** struct rtmsg, and what a route is told by. */
export function encodeRoute(
  route: Omit<Route, 'device'>,
  place: {
    /** Of its device. */
    readonly index: number;
    readonly scope: keyof typeof SCOPES;
    readonly protocol: keyof typeof PROTOCOLS;
  },
): Buffer {
  const destination = parseNetwork(route.destination);
  const header = Buffer.alloc(12);
  header.writeUInt8(familyNumber(destination), 0);
  header.writeUInt8(destination.prefix, 1);
  header.writeUInt8(RT_TABLE_UNSPEC, 4);
  header.writeUInt8(PROTOCOLS[place.protocol], 5);
  header.writeUInt8(SCOPES[place.scope], 6);
  header.writeUInt8(RTN_UNICAST, 7);
  const { gateway, source, metric, table } = route;
  return Buffer.concat([
    header,
    ...(destination.prefix === 0 ? [] : [attribute(RTA_DST, destination.bytes)]),
    attribute(RTA_OIF, uint32(place.index)),
    attribute(RTA_TABLE, uint32(table ?? MAIN_TABLE)),
    ...(gateway === null ? [] : [attribute(RTA_GATEWAY, parseAddress(gateway).bytes)]),
    ...(source === null ? [] : [attribute(RTA_PREFSRC, parseAddress(source).bytes)]),
    ...(metric === 0 ? [] : [attribute(RTA_PRIORITY, uint32(metric))]),
  ]);
}
