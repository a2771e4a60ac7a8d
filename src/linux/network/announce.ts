/**
 * Announces and probes addresses through packet sockets. The frames bypass the packet filter, so the caller must ask
 * the filter first.
 *
 * Closing a packet socket blocks for about 10 ms. So the sending socket stays open, and another thread closes those of
 * probes.
 *
 * Reference: packet(7); the frames are in `announcement-frames.ts`.
 */
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import type { Bound } from '../deadline.ts';
import { callInThreadPool, cLibrary, lastError } from '../native.ts';
import { parseAddress } from './address.ts';
import {
  announcements,
  claimant,
  ETHERTYPE_ARP,
  ETHERTYPE_IPV6,
  neighbourQuestion,
  presence,
} from './announcement-frames.ts';
import { type Link, link, macBytes, macText } from './network.ts';

const AF_PACKET = 17;
const SOCK_RAW = 3;
const SOCK_CLOEXEC = 0o2000000;
const SOCK_NONBLOCK = 0o4000;
const MSG_DONTWAIT = 0x40;
const LOOK_EVERY_MS: Millis = 5;
/** Frames looked at in one turn, so that a flood on the wire cannot hold the event loop. */
const FRAMES_A_TURN = 64;

/** With `unicast`, only a frame to the asking MAC address counts as an answer. */
type Listening = Bound & { readonly unicast?: boolean };

/**
 * Sends one announcement. It is synchronous, so no wait comes between the filter's answer and the frame.
 *
 * @throws HoldfastError NETWORK_CHANGE_REFUSED, FLOATING_ADDRESS_INVALID
 */
export function announce(through: Link, address: string): void {
  const parsed = parseAddress(address);
  const fd = sender();
  for (const frame of announcements(macBytes(through.mac), parsed)) transmit(fd, frame, through);
}

/**
 * Tells switches that the device's MAC address is here now; says nothing of addresses.
 *
 * @throws HoldfastError NETWORK_CHANGE_REFUSED
 */
export function announcePresence(through: Link): void {
  transmit(sender(), presence(macBytes(through.mac)), through);
}

/**
 * The MAC address of the first other host that claims the address within `timeoutMs`, or null.
 *
 * @throws HoldfastError DEVICE_NOT_FOUND, NETWORK_CHANGE_REFUSED, FLOATING_ADDRESS_INVALID; the signal's reason when
 *   it aborts.
 */
export async function probeDuplicate(
  device: string,
  address: string,
  options: Bound,
): Promise<string | null> {
  return (await askWire(device, options, [address])).get(address) ?? null;
}

/**
 * The same for several addresses of one family. The map has the MAC address for each address that is claimed.
 *
 * @throws HoldfastError as `probeDuplicate`
 */
export async function probeDuplicates(
  device: string,
  addresses: readonly string[],
  options: Bound,
): Promise<ReadonlyMap<string, string>> {
  return await askWire(device, options, addresses);
}

/**
 * Asks a neighbour for its MAC address, with `own` as the sender. Null without an answer in time.
 *
 * @throws HoldfastError as `probeDuplicate`
 */
export async function probeNeighbour(
  device: string,
  { own, neighbour }: { readonly own: string; readonly neighbour: string },
  options: Listening,
): Promise<string | null> {
  return (await askWire(device, options, [neighbour], own)).get(neighbour) ?? null;
}

/** Sends the questions, and reads frames until other hosts have claimed all addresses. */
async function askWire(
  device: string,
  options: Listening,
  addresses: readonly string[],
  own?: string,
): Promise<ReadonlyMap<string, string>> {
  const unanswered = new Map(addresses.map((address) => [address, parseAddress(address)]));
  const isIpv4 = [...unanswered.values()].every(({ family }) => family === 4);
  const asker = own === undefined ? undefined : parseAddress(own);
  const holders = new Map<string, string>();
  const through = await link(device);
  const mac = macBytes(through.mac);
  const fd = open(through, isIpv4 ? ETHERTYPE_ARP : ETHERTYPE_IPV6);
  try {
    for (const wanted of unanswered.values()) {
      transmit(fd, neighbourQuestion(mac, wanted, asker), through);
    }
    const untilMs = options.clock.now() + options.timeoutMs;
    while (unanswered.size > 0 && options.clock.now() < untilMs) {
      await options.clock.after(LOOK_EVERY_MS, options.signal);
      for (const frame of received(fd)) {
        if (options.unicast && !frame.subarray(0, 6).equals(mac)) continue;
        for (const [address, wanted] of unanswered) {
          const claiming = claimant(frame, wanted);
          if (claiming === null || claiming.equals(mac)) continue;
          holders.set(address, macText(claiming));
          unanswered.delete(address);
        }
      }
    }
    return holders;
  } finally {
    void callInThreadPool('network', cLibrary().close, fd);
  }
}

let sending: number | null = null;

/** A socket that hears nothing, for any device. */
function sender(): number {
  sending ??= packetSocket('any');
  return sending;
}

function packetSocket(device: string): number {
  const fd = cLibrary().socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) throw refused('socket', device);
  return fd;
}

/** A socket that hears this protocol on this device. */
function open(through: Link, protocol: number): number {
  const libc = cLibrary();
  // Created deaf and made to listen by bind, or it would hear every device in between.
  const fd = packetSocket(through.name);
  const address = deviceAddress(through, protocol);
  if (libc.bind(fd, address, address.length) < 0) {
    const error = refused('bind', through.name);
    libc.close(fd);
    throw error;
  }
  return fd;
}

function transmit(fd: number, frame: Buffer, through: Link): void {
  const address = deviceAddress(through, 0);
  const { sendto } = cLibrary();
  const sent = sendto(fd, frame, frame.length, MSG_DONTWAIT, address, address.length);
  if (sent < 0) throw refused('sendto', through.name);
}

/** struct sockaddr_ll */
function deviceAddress(through: Link, protocol: number): Buffer {
  const address = Buffer.alloc(20);
  address.writeUInt16LE(AF_PACKET, 0);
  address.writeUInt16BE(protocol, 2);
  address.writeInt32LE(through.index, 4);
  return address;
}

function* received(fd: number): Generator<Buffer> {
  const frame = Buffer.alloc(2048);
  for (let i = 0; i < FRAMES_A_TURN; i += 1) {
    const count = cLibrary().recv(fd, frame, frame.length, MSG_DONTWAIT);
    if (count < 0) return;
    yield frame.subarray(0, count);
  }
}

function refused(call: string, device: string): HoldfastError {
  return new HoldfastError('NETWORK_CHANGE_REFUSED', { call, device, reason: lastError() });
}
