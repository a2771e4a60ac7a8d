/**
 * The raw socket of one daemon. The kernel of a machine answers a ping while it has power and is not frozen, whatever
 * its daemon does. Pings and echoes meet the cuts and the weather of the interconnects.
 */

import type { PingSocket } from '../../../src/daemon/world.ts';
import type { Ping, PulsePacket } from '../../../src/detector/pulse.ts';
import { INTERCONNECTS } from './cluster.ts';
import type { Machine } from './machine.ts';

const BUFFERED_PACKETS = 2_500;

export class SimulatedPings implements PingSocket {
  readonly #machine: Machine;
  readonly #waiting: PulsePacket[] = [];
  /** What the last read before a `pings-replayed` has found. */
  #recorded: readonly PulsePacket[] = [];

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  send(_address: string, ping: Ping): void {
    const from = this.#machine;
    // The incarnation of a copy is 500 above that of its original.
    const to = from.cluster.machine(`node${ping.to % 500}`);
    const echo = { ...ping, isEcho: true };
    if (from.illness.pings === 'forged') {
      // A stranger knows all but the incarnations.
      from.cluster.effects.count('message-faulty');
      const request = { ...ping, isEcho: false, from: ping.to, to: 1, mark: ping.tick };
      this.#waiting.push({ ...echo, from: 1 }, request);
    }
    this.#carry(from, to, { ...ping, isEcho: false }, () => this.#carry(to, from, echo));
  }

  receive(): readonly PulsePacket[] {
    const packets = this.#waiting.splice(0);
    if (this.#machine.illness.pings === 'replayed') {
      this.#machine.cluster.effects.count('message-twice');
      return [...packets, ...this.#recorded];
    }
    if (packets.length > 0) this.#recorded = packets;
    return packets;
  }

  close(): void {}

  #carry(from: Machine, to: Machine, packet: PulsePacket, then?: () => void): void {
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
