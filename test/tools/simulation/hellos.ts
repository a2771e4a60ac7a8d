/** One daemon's card on the clients' network. All groups share that network. */
import type { HelloSocket } from '../../../src/daemon/world.ts';
import type { Illness } from './agents.ts';
import type { Machine } from './machine.ts';

export const CLIENT_DEVICE = 'clients';
const BUFFERED_FRAMES = 100;

export function isOnClientNetwork({ cardDead, linkDown, vlanMissing }: Illness): boolean {
  return !cardDead && !linkDown && !vlanMissing;
}

export class SimulatedHellos implements HelloSocket {
  readonly #machine: Machine;
  readonly #waiting: Uint8Array[] = [];
  #hasClientPacket = false;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  broadcast(_device: string, payload: Uint8Array): void {
    const from = this.#machine;
    for (const to of from.cluster.machines) {
      const socket = to.daemon?.hellos;
      if (to === from || socket === undefined || to.isFrozen || to.illness.isFlooded) continue;
      const passes = [from, to].every(
        ({ illness }) => isOnClientNetwork(illness) && !illness.portIsolated,
      );
      if (passes && socket.#waiting.length < BUFFERED_FRAMES) socket.#waiting.push(payload);
    }
  }

  receive(): ReturnType<HelloSocket['receive']> {
    const hellos = this.#waiting.splice(0).map((payload) => ({ device: CLIENT_DEVICE, payload }));
    return { hellos, hasMore: false };
  }

  hasDropped(): boolean {
    return this.#machine.illness.isFlooded;
  }

  clientArrived(): void {
    if (!this.#machine.illness.isFlooded) this.#hasClientPacket = true;
  }

  watchClients(addresses: ReadonlyMap<string, readonly string[]>): ReadonlyMap<string, 'client'> {
    const reached = this.#hasClientPacket ? [...addresses.keys()] : [];
    this.#hasClientPacket = false;
    return new Map(reached.map((device) => [device, 'client']));
  }

  close(): void {}
}
