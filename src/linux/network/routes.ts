/**
 * Adds, removes and finds routes. Each change is idempotent. A route takes precedence over the administrator's route
 * to the same network, and never replaces it.
 *
 * Reference: rtnetlink(7), ip-route(8) "prepend".
 */
import { type Address, familyNumber, parseAddress } from './address.ts';
import { ask, attribute, attributes, NLM_F_CREATE, NLM_F_DUMP, uint32 } from './netlink.ts';
import { accept, deviceAt, findLink, link } from './network.ts';
import {
  encodeRoute,
  MAIN_TABLE,
  PROTOCOLS,
  parseNetwork,
  type Route,
  RTA_DST,
  RTA_GATEWAY,
  RTA_OIF,
  RTA_PREFSRC,
  RTA_PRIORITY,
  RTA_TABLE,
  RTM_DELROUTE,
  RTM_GETROUTE,
  RTM_NEWROUTE,
} from './route-message.ts';

/** Answer the entry of the table and not what follows from it. */
const RTM_F_FIB_MATCH = 0x2000;
const RTN_LOCAL = 2;
/**
 * Of IPv6, where none is given. The kernel's own default, 1024, is also the administrator's, and of two routes
 * with one metric it would use both.
 */
const METRIC6 = 128;

/**
 * @throws HoldfastError DEVICE_NOT_FOUND, FLOATING_ADDRESS_INVALID, NETWORK_CHANGE_REFUSED (also when the
 *   gateway cannot be reached on the device)
 */
export async function addRoute(route: Route): Promise<void> {
  if (await hasRoute(route)) return;
  const { index } = await link(route.device);
  const isIpv6 = parseNetwork(route.destination).family === 6;
  const complete = {
    ...route,
    source: route.source ?? (isIpv6 ? null : await sourceTowards(route.gateway, index)),
    metric: route.metric === 0 && isIpv6 ? METRIC6 : route.metric,
  };
  const scope = route.gateway === null ? 'link' : 'universe';
  const body = encodeRoute(complete, { index, scope, protocol: 'resource' });
  accept(await ask({ type: RTM_NEWROUTE, flags: NLM_F_CREATE, body }), route);
}

/**
 * The floating address through whose network alone the gateway is reached, or null. The kernel would take
 * any other address of the device, which the gateway may not know.
 */
async function sourceTowards(gateway: string | null, index: number): Promise<string | null> {
  if (gateway === null) return null;
  const found = await lookUp(parseAddress(gateway), index);
  if (found?.readUInt8(5) !== PROTOCOLS.floating) return null;
  return attributes(found, 12).get(RTA_PREFSRC)?.join('.') ?? null;
}

/** The entry by which the kernel would send to this address, through the device `index` if given. */
async function lookUp(asked: Address, index?: number): Promise<Buffer | undefined> {
  const header = Buffer.alloc(12);
  header.writeUInt8(familyNumber(asked), 0);
  header.writeUInt8(8 * asked.bytes.length, 1);
  header.writeUInt32LE(RTM_F_FIB_MATCH, 8);
  const through = index === undefined ? [] : [attribute(RTA_OIF, uint32(index))];
  const body = Buffer.concat([header, attribute(RTA_DST, asked.bytes), ...through]);
  return (await ask({ type: RTM_GETROUTE, flags: 0, body })).messages[0];
}

/** Whether this machine takes packets to the address for its own. A local route does that without any device. */
export async function isLocal(address: string): Promise<boolean> {
  return (await lookUp(parseAddress(address)))?.readUInt8(7) === RTN_LOCAL;
}

/** Addresses for documentation (RFC 5737, RFC 3849), to which hardly a machine has a route of its own. */
const FAR_AWAY = { 4: '203.0.113.255', 6: '2001:db8:ffff::ffff' } as const;

/**
 * The device of the default route. Null if there is no such route, or if it has several next hops. It asks for one
 * route, because a node that speaks BGP may have a million.
 */
export async function defaultDevice(family: 4 | 6): Promise<string | null> {
  const found = await lookUp(parseAddress(FAR_AWAY[family]));
  const index = found && attributes(found, 12).get(RTA_OIF)?.readUInt32LE(0);
  return index === undefined ? null : await deviceAt(index);
}

/** A route, or a device, that is gone is a success. */
export async function deleteRoute(route: Route): Promise<void> {
  const found = await findLink(route.device);
  if (found === null) return;
  const { index } = found;
  const body = encodeRoute(route, { index, scope: 'nowhere', protocol: 'resource' });
  const answer = await ask({ type: RTM_DELROUTE, flags: 0, body });
  if (answer.refusal !== 'ESRCH' && answer.refusal !== 'ENODEV') accept(answer, route);
}

export async function hasRoute(route: Route): Promise<boolean> {
  const found = await findLink(route.device);
  if (found === null) return false;
  const destination = parseNetwork(route.destination);
  const body = Buffer.alloc(12);
  body.writeUInt8(familyNumber(destination), 0);
  const { messages } = accept(await ask({ type: RTM_GETROUTE, flags: NLM_F_DUMP, body }), route);
  const { source } = route;
  return messages.some((message) => {
    const values = attributes(message, 12);
    const number = (type: number) => values.get(type)?.readUInt32LE(0) ?? 0;
    const bytes = values.get(RTA_DST) ?? Buffer.alloc(destination.bytes.length);
    const gateway = route.gateway === null ? undefined : parseAddress(route.gateway).bytes;
    return (
      message.readUInt8(1) === destination.prefix &&
      message.readUInt8(5) === PROTOCOLS.resource &&
      number(RTA_TABLE) === (route.table ?? MAIN_TABLE) &&
      number(RTA_OIF) === found.index &&
      (route.metric === 0 || number(RTA_PRIORITY) === route.metric) &&
      bytes.equals(destination.bytes) &&
      (gateway === undefined || values.get(RTA_GATEWAY)?.equals(gateway) === true) &&
      (source === null || values.get(RTA_PREFSRC)?.equals(parseAddress(source).bytes) === true)
    );
  });
}
