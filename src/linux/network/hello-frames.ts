/**
 * Carries the daemons' hellos as Ethernet broadcasts of a type of their own. So they need no IP address, no IP firewall
 * drops them, and no switch or router answers in the name of a node.
 *
 * A failed call only loses frames. A device that is down or missing is reported by the agent of its address.
 *
 * Reference: IEEE 802 §9.2.3, Local Experimental EtherType 1.
 */
import { parseAddress } from './address.ts';
import { BROADCAST, ETHERNET_HEADER, ETHERTYPE_IPV6, ethernet } from './announcement-frames.ts';
import { findLink, type Link, macBytes } from './network.ts';
import {
  close,
  open,
  openOnAllDevices,
  received,
  receivedOnAllDevices,
  transmit,
} from './packet-socket.ts';

const ETHERTYPE_HELLO = 0x88b5;
const ETHERTYPE_IPV4 = 0x0800;
/** It also shows the frames for a virtual MAC on the device. */
const ETH_P_ALL = 3;
/** Of one call, so that a flood cannot hold the event loop. */
const MOST_HELLOS = 4_096;
const MOST_CLIENT_FRAMES = 512;

export class HelloFrames {
  /** Null: nothing was sent yet, or this process lacks CAP_NET_RAW. */
  #fd: number | null = null;
  /** The devices of earlier broadcasts, as they were found last. */
  readonly #links = new Map<string, Link>();
  readonly #searching = new Set<string>();
  /** The sockets that watch for clients, by the index of their device. */
  #watching = new Map<number, number>();

  /** It does not wait for the kernel to find the device. So the first frame on a new device is lost. */
  broadcast(device: string, payload: Uint8Array): void {
    void this.#search(device);
    const through = this.#links.get(device);
    if (through === undefined) return;
    attempt(() => {
      this.#fd ??= openOnAllDevices(ETHERTYPE_HELLO);
      const frame = ethernet(BROADCAST, macBytes(through.mac), ETHERTYPE_HELLO, payload);
      transmit(this.#fd, frame, through);
    });
  }

  receive(): readonly { readonly device: string; readonly payload: Uint8Array }[] {
    if (this.#fd === null) return [];
    const names = new Map(Array.from(this.#links, ([name, { index }]) => [index, name]));
    const hellos = [];
    for (const { index, frame } of receivedOnAllDevices(this.#fd, MOST_HELLOS)) {
      const device = names.get(index);
      if (device !== undefined)
        hellos.push({ device, payload: Buffer.from(frame.subarray(ETHERNET_HEADER)) });
    }
    return hellos;
  }

  watchClients(addresses: ReadonlyMap<string, readonly string[]>): readonly string[] {
    const before = this.#watching;
    this.#watching = new Map();
    const reached: string[] = [];
    for (const [device, wanted] of addresses) {
      const through = this.#links.get(device);
      if (through === undefined) continue;
      const fd = before.get(through.index) ?? attempt(() => open(through, ETH_P_ALL));
      if (fd === null) continue;
      this.#watching.set(through.index, fd);
      if (hasPacketFor(fd, wanted)) reached.push(device);
    }
    for (const [index, fd] of before) if (!this.#watching.has(index)) close(fd);
    return reached;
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

function hasPacketFor(fd: number, addresses: readonly string[]): boolean {
  const wanted = new Set(
    addresses.map((text) => Buffer.from(parseAddress(text).bytes).toString('hex')),
  );
  return received(fd, MOST_CLIENT_FRAMES).some((frame) => wanted.has(destinationOf(frame)));
}

/** In hex. Empty if the frame has no IP packet. */
function destinationOf(frame: Buffer): string {
  const type = frame.length < ETHERNET_HEADER ? 0 : frame.readUInt16BE(12);
  const packet = frame.subarray(ETHERNET_HEADER);
  if (type === ETHERTYPE_IPV4) return packet.toString('hex', 16, 20);
  return type === ETHERTYPE_IPV6 ? packet.toString('hex', 24, 40) : '';
}

function attempt<T>(call: () => T): T | null {
  try {
    return call();
  } catch {
    return null;
  }
}
