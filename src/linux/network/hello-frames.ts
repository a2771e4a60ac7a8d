/**
 * Carries the daemons' hellos as Ethernet broadcasts of a type of their own. So they need no IP address, no IP firewall
 * drops them, and no switch or router answers in the name of a node.
 *
 * Any client can send frames. So the kernel filters them first, each call reads only a few, and the caller learns
 * when frames were lost or left unread. A filter lets only broadcasts pass as hellos, so that no flood can deafen one
 * node alone.
 *
 * A failed call only loses frames. A device that is down or missing is reported by the agent of its address.
 *
 * Reference: IEEE 802 §9.2.3, Local Experimental EtherType 1.
 */
import { type Address, parseAddress } from './address.ts';
import { BROADCAST, ETHERNET_HEADER, ethernet } from './announcement-frames.ts';
import { BROADCASTS, DESTINATIONS, packetsNear } from './frame-filters.ts';
import { findLink, type Link, macBytes } from './network.ts';
import {
  close,
  FRAMES_A_TURN,
  hasDropped,
  open,
  openOnAllDevices,
  received,
  receivedOnAllDevices,
  transmit,
} from './packet-socket.ts';

const ETHERTYPE_HELLO = 0x88b5;
/** It also shows the frames for a virtual MAC on the device. */
const ETH_P_ALL = 3;

type Arrival = { readonly device: string; readonly payload: Uint8Array };
type Sighting = 'client' | 'flood';

export class HelloFrames {
  /** Null: nothing was sent yet, or this process lacks CAP_NET_RAW. */
  #fd: number | null = null;
  /** The devices of earlier broadcasts, as they were found last. */
  readonly #links = new Map<string, Link>();
  readonly #searching = new Set<string>();
  /** The sockets that watch for clients, by the index of their device and their filter. */
  #watching = new Map<string, number>();

  /** It does not wait for the kernel to find the device. So the first frame on a new device is lost. */
  broadcast(device: string, payload: Uint8Array): void {
    void this.#search(device);
    const through = this.#links.get(device);
    if (through === undefined) return;
    attempt(() => {
      this.#fd ??= openOnAllDevices(ETHERTYPE_HELLO, BROADCASTS);
      const frame = ethernet(BROADCAST, macBytes(through.mac), ETHERTYPE_HELLO, payload);
      transmit(this.#fd, frame, through);
    });
  }

  receive(): { readonly hellos: readonly Arrival[]; readonly hasMore: boolean } {
    if (this.#fd === null) return { hellos: [], hasMore: false };
    const names = new Map(Array.from(this.#links, ([name, { index }]) => [index, name]));
    const hellos = [];
    let count = 0;
    for (const { index, isForUs, frame } of receivedOnAllDevices(this.#fd)) {
      count += 1;
      const device = names.get(index);
      if (isForUs && device !== undefined)
        hellos.push({ device, payload: Buffer.from(frame.subarray(ETHERNET_HEADER)) });
    }
    return { hellos, hasMore: count === FRAMES_A_TURN };
  }

  hasDropped(): boolean {
    return this.#fd !== null && hasDropped(this.#fd);
  }

  watchClients(addresses: ReadonlyMap<string, readonly string[]>): ReadonlyMap<string, Sighting> {
    const before = this.#watching;
    this.#watching = new Map();
    const sightings = new Map<string, Sighting>();
    for (const [device, texts] of addresses) {
      const through = this.#links.get(device);
      if (through === undefined) continue;
      const wanted = texts.map(parseAddress);
      const filter = packetsNear(wanted);
      const key = `${through.index} ${filter}`;
      const fd = before.get(key) ?? attempt(() => open(through, ETH_P_ALL, filter));
      if (fd === null) continue;
      this.#watching.set(key, fd);
      const sighting = lookForClient(fd, wanted);
      if (sighting !== null) sightings.set(device, sighting);
    }
    for (const [key, fd] of before) if (!this.#watching.has(key)) close(fd);
    return sightings;
  }

  close(): void {
    this.watchClients(new Map());
    if (this.#fd !== null) close(this.#fd);
    this.#fd = null;
  }

  /** A device may be made again, with another index or MAC address. */
  async #search(device: string): Promise<void> {
    if (this.#searching.has(device)) return;
    this.#searching.add(device);
    const found = await findLink(device).catch(() => null);
    this.#searching.delete(device);
    if (found === null) this.#links.delete(device);
    else this.#links.set(device, found);
  }
}

/** Null: no packet for these addresses has arrived. */
function lookForClient(fd: number, addresses: readonly Address[]): Sighting | null {
  const wanted = new Set(addresses.map(({ bytes }) => Buffer.from(bytes).toString('hex')));
  let count = 0;
  for (const frame of received(fd)) {
    if (wanted.has(destinationOf(frame))) return 'client';
    count += 1;
  }
  return hasDropped(fd) || count === FRAMES_A_TURN ? 'flood' : null;
}

/** In hex. Empty if the frame has no IP packet. */
function destinationOf(frame: Buffer): string {
  const type = frame.length < ETHERNET_HEADER ? 0 : frame.readUInt16BE(12);
  const place = DESTINATIONS.find(({ etherType }) => etherType === type);
  return place === undefined ? '' : frame.toString('hex', place.begin, place.end);
}

function attempt<T>(call: () => T): T | null {
  try {
    return call();
  } catch {
    return null;
  }
}
