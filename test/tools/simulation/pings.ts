/**
 * The raw socket of one daemon. The kernel of a machine answers a ping while it has power and is not frozen, whatever
 * its daemon does. Pings and echoes meet the cuts and the weather of the interconnects.
 */

import type { PingSocket, Tagged } from '../../../src/daemon/world.ts';
import type { Ping, PulsePacket } from '../../../src/detector/pulse.ts';
import { INTERCONNECTS } from './cluster.ts';
import type { Machine } from './machine.ts';

const BUFFERED_PACKETS = 2_500;

type Packet = Tagged<PulsePacket>;

export class SimulatedPings implements PingSocket {
  readonly #machine: Machine;
  readonly #waiting: Packet[] = [];
  /** What the last read before a `pings-replayed` has found. */
  #recorded: readonly Packet[] = [];

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  send(_address: string, ping: Tagged<Ping>): void {
    const from = this.#machine;
    // The incarnation of a copy is 500 above that of its original.
    const to = from.cluster.machine(`node${ping.to % 500}`);
    const echo = { ...ping, isEcho: true };
    if (from.illness.pings === 'forged') this.#forge(ping);
    this.#carry(from, to, { ...ping, isEcho: false }, () => this.#carry(to, from, echo));
  }

  receive(): readonly Packet[] {
    const packets = this.#waiting.splice(0);
    if (this.#machine.illness.pings === 'replayed') {
      this.#machine.cluster.effects.count('message-twice');
      return [...packets, ...this.#recorded];
    }
    if (packets.length > 0) this.#recorded = packets;
    return packets;
  }

  close(): void {}

  /** A stranger knows every field, and no key. It forges the echo and a mark, in both forms of a ping. */
  #forge(ping: Tagged<Ping>): void {
    this.#machine.cluster.effects.count('message-faulty');
    const marked = { ...ping, isEcho: false, from: ping.to, to: ping.from, mark: ping.tick };
    for (const tag of [new Uint8Array(0), new Uint8Array(ping.tag.length)])
      this.#waiting.push({ ...ping, isEcho: true, tag }, { ...marked, tag });
  }

  #carry(from: Machine, to: Machine, packet: Packet, then?: () => void): void {
    from.cluster.network.ping(from.name, to.name, INTERCONNECTS[packet.link] ?? 'ic1', () => {
      if (to.kernel === null || to.isFrozen) return;
      const dropped = ['dropped', packet.isEcho ? 'echoes-dropped' : 'requests-dropped'];
      if (dropped.includes(to.illness.pings)) return to.cluster.effects.count('message-lost');
      const socket = to.daemon?.pings;
      if (socket && socket.#waiting.length < BUFFERED_PACKETS) socket.#waiting.push(packet);
      then?.();
    });
  }
}
