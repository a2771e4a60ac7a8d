/** The pings of the pulse as ICMP echo requests. A peer that cannot be pinged has no pulse, and `status` says so. */
import { isIP } from 'node:net';
import type { Ping, PulsePacket } from '../../detector/pulse.ts';
import { getOrInsert } from '../../lib/map.ts';
import { type Address, parseAddress } from '../../linux/network/address.ts';
import { EchoSocket } from '../../linux/network/echo-socket.ts';
import { resolveHost } from '../../linux/network/name-lookup.ts';
import { parseAddress as parseEndpoint } from '../../mesh/address.ts';
import type { PingSocket } from '../world.ts';

const FIELD_BYTES = 6;
const FIELDS = ['from', 'to', 'tick', 'link', 'mark'] as const;
/** A host name may get another address. */
const PINGS_FOR_ONE_LOOKUP = 250;

export class IcmpPings implements PingSocket {
  /** Null: this process may not open one. */
  readonly #sockets = new Map<Address['family'], EchoSocket | null>();
  readonly #targets = new Map<string, { ip: Address | null; pings: number }>();
  readonly #data = Buffer.alloc(FIELDS.length * FIELD_BYTES);

  send(address: string, ping: Ping): void {
    const ip = this.#lookUp(address);
    if (ip === null) return;
    for (const [at, field] of FIELDS.entries())
      this.#data.writeUIntBE(ping[field] % 2 ** 48, at * FIELD_BYTES, FIELD_BYTES);
    if (!this.#sockets.has(ip.family)) this.#sockets.set(ip.family, EchoSocket.open(ip.family));
    this.#sockets.get(ip.family)?.send(ip, this.#data);
  }

  receive(): readonly PulsePacket[] {
    const packets: PulsePacket[] = [];
    for (const socket of this.#sockets.values()) {
      socket?.receive((data, isEcho) => {
        if (data.length !== this.#data.length) return;
        const at = (field: number) => data.readUIntBE(field * FIELD_BYTES, FIELD_BYTES);
        packets.push({ isEcho, from: at(0), to: at(1), tick: at(2), link: at(3), mark: at(4) });
      });
    }
    return packets;
  }

  close(): void {
    for (const socket of this.#sockets.values()) socket?.close();
    this.#sockets.clear();
  }

  #lookUp(address: string): Address | null {
    const target = getOrInsert(this.#targets, address, () => ({ ip: null, pings: 0 }));
    const resolve = async () => {
      const { host } = parseEndpoint(address);
      target.ip = parseAddress(isIP(host) ? host : ((await resolveHost(host)) ?? ''));
    };
    // After a failure, the last answer stays. The mesh reports a bad address.
    if (target.pings++ % PINGS_FOR_ONE_LOOKUP === 0) resolve().catch(() => undefined);
    return target.ip;
  }
}
