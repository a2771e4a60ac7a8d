/**
 * Queries, adds and removes network devices and floating addresses. Each change is idempotent.
 *
 * Reference: rtnetlink(7), linux/if_link.h, linux/if_addr.h.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { HoldfastError } from '../../lib/error.ts';
import { textOf } from '../kernel-files.ts';
import { SharedQuery } from '../shared-query.ts';
import { type Address, familyNumber, parseAddress } from './address.ts';
import {
  ask,
  attribute,
  attributes,
  type NetlinkAnswer,
  NLM_F_CREATE,
  NLM_F_DUMP,
  NLM_F_EXCL,
  NLM_F_REPLACE,
  text,
  uint32,
} from './netlink.ts';
import { encodeRoute, LAST_METRIC, RTM_NEWROUTE } from './route-message.ts';

const RTM_NEWLINK = 16;
const RTM_DELLINK = 17;
const RTM_GETLINK = 18;
export const RTM_NEWADDR = 20;
const RTM_DELADDR = 21;
const RTM_GETADDR = 22;
const IFLA_ADDRESS = 1;
const IFLA_IFNAME = 3;
const IFLA_LINK = 5;
const IFLA_LINKINFO = 18;
const IFLA_CARRIER_CHANGES = 35;
const IFLA_INFO_KIND = 1;
const IFLA_INFO_DATA = 2;
const IFLA_MACVLAN_MODE = 1;
const MACVLAN_MODE_BRIDGE = 4;
const IFA_ADDRESS = 1;
const IFA_LOCAL = 2;
export const IFA_CACHEINFO = 6;
export const IFA_FLAGS = 8;
const IFA_RT_PRIORITY = 9;
const IFA_F_NODAD = 0x02;
export const IFA_F_DADFAILED = 0x08;
const RT_SCOPE_UNIVERSE = 0;
const RT_SCOPE_HOST = 254;
const IFF_UP = 0x1;
const IFF_LOWER_UP = 0x1_0000;
/** Of an IPv4 address that has no network of its own. */
const HOST_PREFIX = 32;
/** INFINITY_LIFE_TIME */
const FOR_EVER = 0xffff_ffff;
/** Linux's limit for the name of a device (IFNAMSIZ less its terminator). */
const LONGEST_NAME = 15;

export type Link = {
  readonly name: string;
  readonly index: number;
  /** `02:00:5e:00:00:01`; empty for devices without one. */
  readonly mac: string;
  readonly up: boolean;
  /** The cable, or what stands for it, is connected. */
  readonly carrier: boolean;
  /** How often it was connected or disconnected. */
  readonly carrierChanges: number;
  /** Index of the device below, 0 for none. */
  readonly parentIndex: number;
  /** `macvlan`, `veth` …; empty for real hardware. */
  readonly kind: string;
};

const linkQueries = new Map<string, SharedQuery<Link | null>>();

/** The device of this name, or null. */
export function findLink(name: string): Promise<Link | null> {
  return linkQueries.getOrInsertComputed(name, () => new SharedQuery(() => readLink(name))).ask();
}

async function readLink(name: string): Promise<Link | null> {
  const body = Buffer.concat([linkHeader(0, 0, 0), attribute(IFLA_IFNAME, text(deviceName(name)))]);
  const answer = await ask({ type: RTM_GETLINK, flags: 0, body });
  if (answer.refusal === 'ENODEV') return null;
  const [found] = accept(answer, { look: name }).messages;
  return found === undefined ? null : decodeLink(found);
}

/** @throws HoldfastError DEVICE_NOT_FOUND */
export async function link(name: string): Promise<Link> {
  const found = await findLink(name);
  if (found === null) throw new HoldfastError('DEVICE_NOT_FOUND', { device: name });
  return found;
}

/**
 * Adds a floating address or renews its lifetime, and returns its device. The node's own connections must not use it
 * as their source:
 * - IPv4: it is added as /32, with a last-resort route to its network. Exception: see `arpNeedsNetwork`.
 * - Routed IPv4: it has the scope `host`. Otherwise the kernel would take it if it came first on a device whose own
 *   address is a /32. Any other address must not have that scope, because ARP requests would not name it as the sender.
 * - IPv6: it is deprecated from the start (RFC 4862 §5.5.4; RFC 6724 §5, rule 3).
 *
 * IPv6 skips the kernel's duplicate detection, which takes a second. The agent has probed already.
 *
 * @throws HoldfastError DEVICE_NOT_FOUND, FLOATING_ADDRESS_INVALID, NETWORK_CHANGE_REFUSED
 */
export async function addAddress(
  device: string,
  address: string,
  lifetimeS = FOR_EVER,
  { isRouted = false } = {},
): Promise<Link> {
  const parsed = parseAddress(address);
  const on = await link(device);
  const isIpv6 = parsed.family === 6;
  const isHosts = !isIpv6 && !arpNeedsNetwork(device);
  const scope = !isIpv6 && isRouted ? RT_SCOPE_HOST : RT_SCOPE_UNIVERSE;
  // Or removing the first address of a network would take the others along.
  if (!isIpv6 && !isHosts) setIpv4Option(device, 'promote_secondaries', 1);
  const body = Buffer.concat([
    addressHeader(isHosts ? { ...parsed, prefix: HOST_PREFIX } : parsed, on.index, scope),
    attribute(IFA_LOCAL, parsed.bytes),
    attribute(IFA_ADDRESS, parsed.bytes),
    attribute(IFA_CACHEINFO, lifetime(lifetimeS, isIpv6 ? 0 : lifetimeS)),
    attribute(IFA_FLAGS, uint32(isIpv6 ? IFA_F_NODAD : 0)),
    // Or the node's own connections would leave by the group's MAC address. `isAhead` reads it too.
    ...(on.kind === 'macvlan' || (!isIpv6 && !isHosts)
      ? [attribute(IFA_RT_PRIORITY, uint32(LAST_METRIC))]
      : []),
  ]);
  const answer = await ask({ type: RTM_NEWADDR, flags: NLM_F_CREATE | NLM_F_REPLACE, body });
  if (answer.refusal !== 'EEXIST') accept(answer, { add: address, device });
  if (isHosts && parsed.prefix < HOST_PREFIX && on.up) await addNetworkOf(parsed, on);
  return on;
}

/**
 * Whether ARP on this device goes by the networks of addresses: `arp_announce` finds the sender of a request by
 * them, and `arp_ignore` 2 answers only within one (ip-sysctl.rst).
 */
function arpNeedsNetwork(device: string): boolean {
  const modeOf = (name: string): number => {
    const modes = ['all', deviceName(device)].map((of) => option(`ipv4/conf/${of}/${name}`));
    return Math.max(...modes.map(Number));
  };
  return modeOf('arp_announce') > 0 || modeOf('arp_ignore') === 2;
}

/** The kernel removes it with the address, and when the device goes down. */
async function addNetworkOf({ text: source, prefix }: Address, on: Link): Promise<void> {
  const destination = `${source}/${prefix}`;
  const route = { destination, source, gateway: null, metric: LAST_METRIC, table: null };
  const place = { index: on.index, scope: 'link', protocol: 'floating' } as const;
  const body = encodeRoute(route, place);
  const answer = await ask({ type: RTM_NEWROUTE, flags: NLM_F_CREATE, body });
  if (answer.refusal !== 'EEXIST') accept(answer, { route: destination, device: on.name });
}

/** struct ifa_cacheinfo */
function lifetime(validS: number, preferredS: number): Buffer {
  return Buffer.concat([uint32(preferredS), uint32(validS), uint32(0), uint32(0)]);
}

/** A device or an address that is gone is a success. */
export async function deleteAddress(device: string, address: string): Promise<void> {
  const parsed = parseAddress(address);
  const found = await findLink(device);
  if (found === null) return;
  // An IPv4 address is deleted without regard to its prefix.
  const body = Buffer.concat([
    addressHeader(parsed, found.index),
    attribute(IFA_LOCAL, parsed.bytes),
    ...(parsed.family === 6 ? [attribute(IFA_ADDRESS, parsed.bytes)] : []),
  ]);
  // One of IPv4 is there twice for a minute when `arp_announce` was changed meanwhile.
  for (let left = parsed.family === 4 ? 2 : 1; left > 0; left -= 1) {
    const answer = await ask({ type: RTM_DELADDR, flags: 0, body });
    if (answer.refusal === 'EADDRNOTAVAIL' || answer.refusal === 'ENODEV') return;
    accept(answer, { delete: address, device });
  }
}

/**
 * - `duplicate`: the kernel found the address on another host and does not use it (IPv6 only).
 * - `ahead`: it came before the node's own address of its network, so the kernel prefers it as a source (IPv4 only).
 */
export type AddressState = 'absent' | 'usable' | 'duplicate' | 'ahead';

export async function addressState(device: string, address: string): Promise<AddressState> {
  return (await addressOn(device, address)).state;
}

/** `link` is the device. Null: it is gone. */
export async function addressOn(
  device: string,
  address: string,
): Promise<{ readonly state: AddressState; readonly link: Link | null }> {
  const { family, bytes } = parseAddress(address);
  const all = await addressQueries[family].ask();
  // The callers that shared the list share this query too.
  const found = await findLink(device);
  const assigned = found && all.get(placeOf(found.index, bytes));
  return { state: assigned?.state ?? 'absent', link: found };
}

/** Whether any device of this machine has the address. */
export async function hasAddress(address: string): Promise<boolean> {
  return (await deviceWith(address)) !== null;
}

/** The device that has the address. Null: none. */
export async function deviceWith(address: string): Promise<string | null> {
  const { family, bytes } = parseAddress(address);
  const all = await addressQueries[family].ask();
  const found = all.values().find((assigned) => assigned.bytes.equals(bytes));
  return found === undefined ? null : await deviceAt(found.index);
}

/** The device that has the address, or else an address of its own in the narrowest network around it. Null: none. */
export async function deviceFor(address: string): Promise<string | null> {
  return (await deviceWith(address)) ?? (await deviceAround(address));
}

async function deviceAround(address: string): Promise<string | null> {
  const { family, bytes } = parseAddress(address);
  const [narrowest] = [...(await addressQueries[family].ask()).values()]
    .filter((own) => !own.isFloating && haveOnePrefix(own.bytes, bytes, own.prefix))
    .sort((a, b) => b.prefix - a.prefix);
  return narrowest === undefined ? null : await deviceAt(narrowest.index);
}

/** The name of the device with this index. Null: it is gone. */
export async function deviceAt(index: number): Promise<string | null> {
  const answer = await ask({ type: RTM_GETLINK, flags: 0, body: linkHeader(index, 0, 0) });
  if (answer.refusal === 'ENODEV') return null;
  return accept(answer, { look: `device ${index}` }).messages.map(decodeLink)[0]?.name ?? null;
}

/** The names of all network devices. */
export async function allDevices(): Promise<readonly string[]> {
  const answer = await ask({ type: RTM_GETLINK, flags: NLM_F_DUMP, body: linkHeader(0, 0, 0) });
  return accept(answer, { look: 'devices' }).messages.map((message) => decodeLink(message).name);
}

function haveOnePrefix(first: Uint8Array, other: Uint8Array, bits: number): boolean {
  return first.every(
    (byte, at) => (byte ^ (other[at] ?? 0)) >> Math.min(8, Math.max(0, 8 * at + 8 - bits)) === 0,
  );
}

const addressQueries = {
  4: new SharedQuery(() => readAddresses(4)),
  6: new SharedQuery(() => readAddresses(6)),
};

/** All addresses of one family, by device and address. */
async function readAddresses(family: 4 | 6) {
  const body = Buffer.alloc(8);
  body.writeUInt8(familyNumber({ family }), 0);
  const answer = accept(await ask({ type: RTM_GETADDR, flags: NLM_F_DUMP, body }), {
    look: `addresses of IPv${family}`,
  });
  const all = answer.messages.map(decodeAddress);
  // The kernel lists the addresses of a network in the order in which it prefers them.
  const firstOwn = new Map<string | null, number>();
  for (const [at, { isFloating, network }] of all.entries()) {
    if (!isFloating && network !== null && !firstOwn.has(network)) firstOwn.set(network, at);
  }
  return new Map(
    all.map((assigned, at) => {
      const state: AddressState =
        at < (firstOwn.get(assigned.network) ?? 0) ? 'ahead' : assigned.state;
      return [assigned.place, { ...assigned, state }] as const;
    }),
  );
}

function decodeAddress(message: Buffer) {
  const found = attributes(message, 8);
  const bytes = found.get(IFA_LOCAL) ?? found.get(IFA_ADDRESS) ?? Buffer.alloc(0);
  const flags = found.get(IFA_FLAGS)?.readUInt32LE(0) ?? 0;
  const [prefix, index] = [message.readUInt8(1), message.readUInt32LE(4)];
  return {
    index,
    bytes,
    prefix,
    place: placeOf(index, bytes),
    state: (flags & IFA_F_DADFAILED) === 0 ? 'usable' : 'duplicate',
    isFloating: found.get(IFA_RT_PRIORITY)?.readUInt32LE(0) === LAST_METRIC,
    /** Equal for the IPv4 addresses of one network on one device. */
    network:
      bytes.length === 4 ? `${index} ${bytes.readUInt32BE() >>> (32 - prefix)}/${prefix}` : null,
  } as const;
}

function placeOf(index: number, bytes: Uint8Array): string {
  return `${index} ${Buffer.from(bytes).toString('hex')}`;
}

/**
 * A macvlan of this name with this MAC on `parent`, down. One that is there with other properties is
 * replaced.
 *
 * @throws HoldfastError DEVICE_NOT_FOUND, NETWORK_CHANGE_REFUSED
 */
export async function addMacvlan(options: {
  readonly name: string;
  readonly parent: string;
  readonly mac: string;
}): Promise<void> {
  const { name, mac } = options;
  const parent = await link(options.parent);
  const there = await findLink(name);
  if (there !== null) {
    const same =
      there.kind === 'macvlan' && there.mac === mac && there.parentIndex === parent.index;
    if (same) return;
    await deleteLink(name);
  }
  const data = attribute(IFLA_MACVLAN_MODE, uint32(MACVLAN_MODE_BRIDGE));
  const info = [attribute(IFLA_INFO_KIND, text('macvlan')), attribute(IFLA_INFO_DATA, data)];
  const body = Buffer.concat([
    linkHeader(0, 0, 0),
    attribute(IFLA_IFNAME, text(deviceName(name))),
    attribute(IFLA_LINK, uint32(parent.index)),
    attribute(IFLA_ADDRESS, macBytes(mac)),
    attribute(IFLA_LINKINFO, Buffer.concat(info)),
  ]);
  const flags = NLM_F_CREATE | NLM_F_EXCL;
  accept(await ask({ type: RTM_NEWLINK, flags, body }), { create: name, parent: parent.name });
}

/** Asks for a macvlan without a parent. The kernel loads the driver, and then refuses the request. */
export async function loadMacvlanDriver(): Promise<void> {
  const info = attribute(IFLA_LINKINFO, attribute(IFLA_INFO_KIND, text('macvlan')));
  const body = Buffer.concat([linkHeader(0, 0, 0), info]);
  await ask({ type: RTM_NEWLINK, flags: NLM_F_CREATE | NLM_F_EXCL, body });
}

/** @throws HoldfastError DEVICE_NOT_FOUND, NETWORK_CHANGE_REFUSED */
export async function setLinkUp({ name, index }: Link, up: boolean): Promise<void> {
  const body = linkHeader(index, up ? IFF_UP : 0, IFF_UP);
  accept(await ask({ type: RTM_NEWLINK, flags: 0, body }), { device: name, up });
}

/** A device that is gone is a success. */
export async function deleteLink(name: string): Promise<void> {
  const found = await findLink(name);
  if (found === null) return;
  const answer = await ask({ type: RTM_DELLINK, flags: 0, body: linkHeader(found.index, 0, 0) });
  if (answer.refusal !== 'ENODEV') accept(answer, { delete: name });
}

/**
 * Sets `net.ipv4.conf.DEVICE.NAME`; where `conf.all` says the same already, it holds for each device
 * (ip-sysctl.rst), and nothing is written: in a container these files are read-only.
 *
 * @throws HoldfastError NETWORK_CHANGE_REFUSED
 */
export function setIpv4Option(device: string, name: string, value: number): void {
  const own = `ipv4/conf/${deviceName(device)}/${name}`;
  if (option(`ipv4/conf/all/${name}`) !== String(value)) setOption(own, value);
}

/**
 * Sets `net.ipv6.conf.DEVICE.NAME`; without IPv6 on this machine there is nothing to set.
 *
 * @throws HoldfastError NETWORK_CHANGE_REFUSED
 */
export function setIpv6Option(device: string, name: string, value: number): void {
  if (existsSync('/proc/sys/net/ipv6')) setOption(`ipv6/conf/${deviceName(device)}/${name}`, value);
}

function option(path: string): string {
  return textOf(`/proc/sys/net/${path}`);
}

function setOption(path: string, value: number): void {
  try {
    if (option(path) !== String(value)) writeFileSync(`/proc/sys/net/${path}`, String(value));
  } catch (cause) {
    throw new HoldfastError('NETWORK_CHANGE_REFUSED', { option: path, value }, { cause });
  }
}

/** @throws HoldfastError NETWORK_CHANGE_REFUSED when it is not six bytes in hex. */
export function macBytes(mac: string): Uint8Array {
  if (!/^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/i.test(mac)) {
    throw new HoldfastError('NETWORK_CHANGE_REFUSED', { reason: 'not a MAC address', mac });
  }
  return Uint8Array.from(mac.split(':'), (byte) => Number.parseInt(byte, 16));
}

export function macText(bytes: Buffer): string {
  return bytes.toString('hex').replace(/(..)(?=.)/g, '$1:');
}

function deviceName(name: string): string {
  if (/^[^\s/]+$/.test(name) && name.length <= LONGEST_NAME && name !== '.' && name !== '..') {
    return name;
  }
  throw new HoldfastError('DEVICE_NOT_FOUND', { device: name });
}

/** struct ifinfomsg */
function linkHeader(index: number, flags: number, change: number): Buffer {
  const header = Buffer.alloc(16);
  header.writeInt32LE(index, 4);
  header.writeUInt32LE(flags, 8);
  header.writeUInt32LE(change, 12);
  return header;
}

/** struct ifaddrmsg */
function addressHeader(address: Address, index: number, scope = RT_SCOPE_UNIVERSE): Buffer {
  const header = Buffer.alloc(8);
  header.writeUInt8(familyNumber(address), 0);
  header.writeUInt8(address.prefix, 1);
  header.writeUInt8(scope, 3);
  header.writeUInt32LE(index, 4);
  return header;
}

function decodeLink(message: Buffer): Link {
  const found = attributes(message, 16);
  const flags = message.readUInt32LE(8);
  const info = attributes(found.get(IFLA_LINKINFO) ?? Buffer.alloc(0), 0);
  const string = (bytes: Buffer | undefined) => bytes?.toString('utf8').replace(/\0.*$/, '') ?? '';
  return {
    name: string(found.get(IFLA_IFNAME)),
    index: message.readInt32LE(4),
    mac: macText(found.get(IFLA_ADDRESS) ?? Buffer.alloc(0)),
    up: (flags & IFF_UP) !== 0,
    carrier: (flags & IFF_LOWER_UP) !== 0,
    carrierChanges: found.get(IFLA_CARRIER_CHANGES)?.readUInt32LE(0) ?? 0,
    parentIndex: found.get(IFLA_LINK)?.readUInt32LE(0) ?? 0,
    kind: string(info.get(IFLA_INFO_KIND)),
  };
}

export function accept(
  answer: NetlinkAnswer,
  context: Readonly<Record<string, unknown>>,
): NetlinkAnswer {
  if (answer.refusal === null) return answer;
  if (answer.refusal === 'ENODEV') throw new HoldfastError('DEVICE_NOT_FOUND', context);
  throw new HoldfastError('NETWORK_CHANGE_REFUSED', { ...context, reason: answer.refusal });
}
