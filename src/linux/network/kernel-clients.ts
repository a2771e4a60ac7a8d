/**
 * What this kernel does for the TCP clients of a floating address: it lists their connections, tickles those of an
 * earlier owner, holds new ones back, and lets them in later. `daemon/clients/README.md` says when.
 *
 * All packets leave through a raw IP socket. So they take the routes of the address, and the packet filter silences
 * them with the lease. Thousands of packets take turns with the rest of the event loop.
 *
 * Reference: raw(7).
 */

import { randomInt } from 'node:crypto';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { keepNewest } from '../../lib/map.ts';
import { KeyedMutex } from '../keyed-mutex.ts';
import { cLibrary, lastError } from '../native.ts';
import { SOL_SOCKET } from '../socket-constants.ts';
import { type Address, familyNumber, parseAddress, socketAddress } from './address.ts';
import { ConnectionList } from './connection-list.ts';
import { type Entrance, HoldFilter, PRIORITIES } from './hold-filter.ts';
import { portsOpenAt } from './listening.ts';
import { uint32 } from './netlink.ts';
import { allDevices } from './network.ts';
import type { Nftables } from './nftables.ts';
import { tableOf } from './packet-filter.ts';
import { PacketLog } from './packet-log.ts';
import {
  addressesIn,
  type Connection,
  connectionOf,
  type Packet,
  readSyn,
  type Syn,
  synPacket,
  TICKLES,
  tickleOf,
} from './tcp-packets.ts';

export type KernelClientsOptions = {
  readonly clusterId: string;
  readonly clock: Clock;
  readonly nftables?: Nftables;
};

export type HoldOrder = {
  /** SYNs that arrive on another device are not held. */
  readonly devices: readonly string[] | 'all';
  readonly forMs: Millis;
  /** Ports at which a program listens now are not held, and neither are translated ones. */
  readonly sparesListeners?: boolean;
  /** These ports are held even if a program listens at them. */
  readonly exceptPorts?: readonly number[];
};

type Hold = Entrance & {
  /** The newest packet of each connection, oldest first. */
  readonly syns: Map<Connection, Buffer>;
};

const RAW_NONBLOCK_CLOEXEC = 3 | 0o4000 | 0o2000000;
const IPPROTO_RAW = 255;
const [SO_PRIORITY, SO_SNDBUFFORCE] = [12, 32];
/** Packets to a dead neighbour wait in this buffer for seconds. They must leave space for the others. */
const SEND_BUFFER_BYTES = 8 * 1024 * 1024;
/** A few milliseconds of work. */
const PACKETS_A_TURN = 128;
const BETWEEN_TURNS_MS: Millis = 1;
/** For each address. The other clients repeat their SYN. */
const MOST_HELD = 16_384;
/** Administrators choose small numbers for their own log groups. */
const FIRST_LOG_GROUP = 0x8000;

export class KernelClients {
  readonly #list = new ConnectionList();
  readonly #clock: Clock;
  readonly #logGroup: number;
  readonly #filter: HoldFilter;
  #log: Promise<PacketLog> | null = null;
  /** By `keyOf` the address. */
  readonly #holds = new Map<string, Hold>();
  readonly #turns = new KeyedMutex();

  constructor({ clusterId, clock, nftables }: KernelClientsOptions) {
    const table = tableOf(clusterId);
    this.#clock = clock;
    this.#logGroup = FIRST_LOG_GROUP | Number.parseInt(table.slice(-4), 16);
    const logGroup = this.#logGroup;
    this.#filter = new HoldFilter({ table: `${table}_clients`, logGroup, clock, nftables });
  }

  /** @throws HoldfastError PACKET_FILTER_FAILED or NETWORK_CHANGE_REFUSED, as all methods */
  async prepare(): Promise<void> {
    await Promise.all([this.#filter.install(), this.#openLog()]);
  }

  list(addresses: readonly string[], most: number): ReturnType<ConnectionList['read']> {
    return this.#list.read(addresses, most);
  }

  async tickle(text: string, connections: readonly Connection[]): Promise<void> {
    const address = parseAddress(text);
    const key = keyOf(address.bytes);
    const own = connections.filter((connection) => addressesIn(connection).server === key);
    if (own.length === 0) return;
    // Tickles also work without the rules, and `prepare` has reported their lack.
    await this.#filter.install().catch(() => {});
    // A number that happens to be right for a connection is wrong the next time.
    const sequence = randomInt(2 ** 32);
    for (const flags of TICKLES) {
      const packets = own.values().map((connection) => tickleOf(connection, { flags, sequence }));
      await this.#send(address, PRIORITIES.tickle, packets);
    }
  }

  async hold(text: string, order: HoldOrder): Promise<void> {
    const { forMs, sparesListeners, exceptPorts = [] } = order;
    const devices = order.devices === 'all' ? await allDevices() : order.devices;
    const address = parseAddress(text);
    const open = sparesListeners ? await portsOpenAt(address.text) : null;
    const spared = open && { sparedPorts: open.filter((port) => !exceptPorts.includes(port)) };
    const earlier = this.#holds.get(keyOf(address.bytes));
    const hold: Hold = { address, devices, ...spared, syns: earlier?.syns ?? new Map() };
    this.#holds.set(keyOf(address.bytes), hold);
    await Promise.all([this.#filter.hold(hold, forMs, earlier), this.#openLog()]);
  }

  async release(text: string): Promise<readonly Uint8Array[]> {
    const key = keyOf(parseAddress(text).bytes);
    const hold = this.#holds.get(key);
    if (hold === undefined) return [];
    try {
      await this.#filter.release(hold);
      await this.#readLog();
    } finally {
      if (this.#holds.get(key) === hold) this.#holds.delete(key);
    }
    return [...hold.syns.values()];
  }

  async replay(text: string, packets: readonly Uint8Array[]): Promise<void> {
    const address = parseAddress(text);
    const newest = new Map<Connection, Syn>();
    for (const packet of packets) {
      const syn = readSyn(Buffer.from(packet));
      if (syn?.server.address.equals(address.bytes))
        newest.set(connectionOf(syn.server, syn.client), syn);
    }
    if (newest.size === 0) return;
    await this.#filter.install();
    await this.#send(address, PRIORITIES.replay, newest.values().map(synPacket));
  }

  #openLog(): Promise<PacketLog> {
    this.#log ??= PacketLog.open(this.#logGroup).catch((error: unknown) => {
      this.#log = null;
      throw error;
    });
    return this.#log;
  }

  /** All holds share the log. A flood at another held address could keep it full, so the reading has a bound. */
  async #readLog(): Promise<void> {
    const log = await this.#openLog();
    for (let count = 0; count < MOST_HELD; count += PACKETS_A_TURN) {
      const packets = log.read(PACKETS_A_TURN);
      for (const packet of packets) this.#keep(packet);
      if (packets.length < PACKETS_A_TURN) return;
      await this.#nextTurn();
    }
  }

  #keep(bytes: Buffer): void {
    const syn = readSyn(bytes);
    const hold = syn && this.#holds.get(keyOf(syn.server.address));
    if (!syn || !hold) return;
    hold.syns.set(connectionOf(syn.server, syn.client), bytes);
    keepNewest(hold.syns, MOST_HELD);
  }

  /** A packet that cannot leave is lost. */
  async #send(address: Address, priority: number, packets: Iterable<Packet>): Promise<void> {
    const { sendto, close } = cLibrary();
    const fd = openAt(address, priority);
    try {
      let count = 0;
      for (const { bytes, to } of packets) {
        if (count++ % PACKETS_A_TURN === 0) await this.#nextTurn();
        const target = socketAddress({ ...address, bytes: to });
        sendto(fd, bytes, bytes.length, 0, target, target.length);
      }
    } finally {
      close(fd);
    }
  }

  /** The addresses take turns too, so that a thousand of them hold the event loop no longer than one. */
  #nextTurn(): Promise<void> {
    return this.#turns.run('packets', () => this.#clock.after(BETWEEN_TURNS_MS));
  }
}

const keyOf = (address: Uint8Array): string => Buffer.from(address).toString('hex');

/** A socket for whole IP packets. It fails unless this machine has the address. */
function openAt(address: Address, priority: number): number {
  const { socket, bind, setsockopt, close } = cLibrary();
  const fd = socket(familyNumber(address), RAW_NONBLOCK_CLOEXEC, IPPROTO_RAW);
  const own = socketAddress(address);
  const isOpen =
    fd >= 0 &&
    setsockopt(fd, SOL_SOCKET, SO_PRIORITY, uint32(priority), 4) === 0 &&
    bind(fd, own, own.length) === 0;
  if (isOpen) {
    setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, uint32(SEND_BUFFER_BYTES), 4);
    return fd;
  }
  const context = { 'raw socket at': address.text, reason: lastError() };
  if (fd >= 0) close(fd);
  throw new HoldfastError('NETWORK_CHANGE_REFUSED', context);
}
