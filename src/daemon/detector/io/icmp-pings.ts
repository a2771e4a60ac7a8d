/** The pings of the pulse as ICMP echo requests. A peer that cannot be pinged has no pulse, and `status` says so. */
import { isIP } from 'node:net';
import type { Ping, PulsePacket } from '../../../detector/pulse.ts';
import { type Address, parseAddress } from '../../../linux/network/address.ts';
import { EchoSocket } from '../../../linux/network/echo-socket.ts';
import { resolveHost } from '../../../linux/network/name-lookup.ts';
import { parseAddress as parseEndpoint } from '../../../mesh/address.ts';
import type { PingSocket, Tagged } from '../../world.ts';
import { TAG_BYTES } from './ping-keys.ts';

const FIELD_BYTES = 6;
const FIELDS = ['from', 'to', 'tick', 'link', 'mark'] as const;
const TAG_OFFSET = FIELDS.length * FIELD_BYTES;
const PING_BYTES = TAG_OFFSET + TAG_BYTES;
/** A host name may get another address. */
const PINGS_FOR_ONE_LOOKUP = 250;

type Target = { ip: Address | null; pings: number; lastPing: Ping };

export class IcmpPings implements PingSocket {
  /** Null: this process may not open one. */
  readonly #sockets = new Map<Address['family'], EchoSocket | null>();
  readonly #targets = new Map<string, Target>();

  send(address: string, ping: Tagged<Ping>): void {
    const target = this.#targets.getOrInsertComputed(address, () => ({
      ip: null,
      pings: 0,
      lastPing: ping,
    }));
    target.lastPing = ping;
    const ip = this.#lookUp(address, target);
    if (ip === null) return;
    const data = Buffer.alloc(PING_BYTES);
    for (const [at, field] of FIELDS.entries())
      data.writeUIntBE(ping[field] % 2 ** 48, at * FIELD_BYTES, FIELD_BYTES);
    data.set(ping.tag, TAG_OFFSET);
    if (!this.#sockets.has(ip.family)) this.#sockets.set(ip.family, EchoSocket.open(ip.family));
    this.#sockets.get(ip.family)?.send(ip, data);
  }

  receive(): readonly Tagged<PulsePacket>[] {
    const packets: Tagged<PulsePacket>[] = [];
    for (const socket of this.#sockets.values()) {
      socket?.receive((data, isEcho, source) => {
        if (data.length !== PING_BYTES) return;
        const at = (field: number) => data.readUIntBE(field * FIELD_BYTES, FIELD_BYTES);
        const ping = { from: at(0), to: at(1), tick: at(2), link: at(3), mark: at(4) };
        if (isEcho && !this.#wasSentTo(source, ping)) return;
        packets.push({ ...ping, isEcho, tag: new Uint8Array(data.subarray(TAG_OFFSET)) });
      });
    }
    return packets;
  }

  close(): void {
    for (const socket of this.#sockets.values()) socket?.close();
    this.#sockets.clear();
  }

  /**
   * Any kernel echoes a copy of a ping with its tag, also this machine's own. So an echo needs the right source.
   * A request does not: its source depends on the peer's routes, and this node must count each request that its
   * kernel answers (src/daemon/detector/README.md, "The short wait").
   */
  #wasSentTo(source: Buffer, { to }: Ping): boolean {
    return this.#targets
      .values()
      .some(({ ip, lastPing }) => lastPing.to === to && ip !== null && source.equals(ip.bytes));
  }

  #lookUp(address: string, target: Target): Address | null {
    const resolve = async () => {
      const { host } = parseEndpoint(address);
      target.ip = parseAddress(isIP(host) ? host : ((await resolveHost(host)) ?? ''));
    };
    // After a failure, the last answer stays. The mesh reports a bad address.
    if (target.pings++ % PINGS_FOR_ONE_LOOKUP === 0) resolve().catch(() => undefined);
    return target.ip;
  }
}
