/**
 * Announces and probes addresses through packet sockets. The frames bypass the packet filter, so the caller must ask
 * the filter first.
 *
 * The frames are in `announcement-frames.ts`.
 */
import type { Bound } from '../deadline.ts';
import { parseAddress } from './address.ts';
import {
  addressedTo,
  announcements,
  claimant,
  ETHERTYPE_ARP,
  ETHERTYPE_IPV6,
  neighbourQuestion,
  presence,
} from './announcement-frames.ts';
import { LOOK_EVERY_MS, listen } from './listen.ts';
import { type Link, link, macBytes, macText } from './network.ts';
import { close, open, received, sender, transmit } from './packet-socket.ts';

/** One lost frame must not make a machine look dead. */
const DIRECT_QUESTIONS = 3;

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

/**
 * Whether a running machine has the address. Silence takes `timeoutMs`, or up to four times that after a first answer.
 *
 * A switch with ARP suppression answers a broadcast from its table, also for a machine that is dead. But it forwards a
 * question that is sent to that machine's MAC address (RFC 9161 §3.3). So only a second answer counts. A kernel
 * answers both questions alike, whatever its IP firewall says.
 *
 * @throws HoldfastError as `probeDuplicate`
 */
export async function probeMachine(
  device: string,
  address: string,
  { clock, timeoutMs, signal }: Bound,
): Promise<boolean> {
  const wanted = parseAddress(address);
  const through = await link(device);
  const mac = macBytes(through.mac);
  const fd = open(through, wanted.family === 4 ? ETHERTYPE_ARP : ETHERTYPE_IPV6);
  /** Returns the MAC address in each answer, as soon as there is one. */
  const ask = async (question: Buffer): Promise<readonly Buffer[]> => {
    transmit(fd, question, through);
    const answers: Buffer[] = [];
    const untilMs = clock.now() + timeoutMs;
    while (answers.length === 0 && clock.now() < untilMs) {
      await clock.after(LOOK_EVERY_MS, signal);
      for (const frame of received(fd)) {
        const claiming = claimant(frame, wanted);
        if (claiming !== null && !claiming.equals(mac)) answers.push(Buffer.from(claiming));
      }
    }
    return answers;
  };
  try {
    const question = neighbourQuestion(mac, wanted);
    const [holder, second] = await ask(question);
    if (holder === undefined) return false;
    if (second !== undefined) return true;
    for (let asked = 0; asked < DIRECT_QUESTIONS; asked += 1) {
      if ((await ask(addressedTo(holder, question))).length > 0) return true;
    }
    return false;
  } finally {
    close(fd);
  }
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
    for await (const frames of listen(() => received(fd), options)) {
      for (const frame of frames) {
        if (options.unicast && !frame.subarray(0, 6).equals(mac)) continue;
        for (const [address, wanted] of unanswered) {
          const claiming = claimant(frame, wanted);
          if (claiming === null || claiming.equals(mac)) continue;
          holders.set(address, macText(claiming));
          unanswered.delete(address);
        }
      }
      if (unanswered.size === 0) break;
    }
    return holders;
  } finally {
    close(fd);
  }
}
