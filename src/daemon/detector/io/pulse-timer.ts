/**
 * Runs the pulse (`detector/pulse.ts`) beside the driver, so that only its changes cost a turn and a trace.
 * Packets wait in the socket until the next tick, and wake no thread.
 */
import {
  beatTicksOf,
  type Ping,
  Pulse,
  type PulseEvent,
  type PulsePeer,
  TICKS_IN_A_DETECTION,
} from '../../../detector/pulse.ts';
import type { Millis } from '../../../lib/ids.ts';
import type { PingSocket, Ports } from '../../world.ts';
import type { PingKeys } from './ping-keys.ts';

type TimerPorts = Pick<Ports, 'clock' | 'node' | 'post'>;

export class PulseTimer {
  readonly #ports: TimerPorts;
  readonly #socket: PingSocket;
  readonly #keys: PingKeys;
  readonly #pulse: Pulse;
  #peers: readonly PulsePeer[] = [];
  #cancel = (): void => {};
  /** A tick after this time shows a stall. */
  #lateMs: Millis = Infinity;
  #stallEndedMs: Millis | null = null;

  constructor(ports: TimerPorts, socket: PingSocket, keys: PingKeys) {
    this.#ports = ports;
    this.#socket = socket;
    this.#keys = keys;
    this.#pulse = new Pulse(ports.node.incarnation);
  }

  /**
   * When this process last continued after a stall of a whole `detection`. Null: it has had none. The answer holds even
   * before the late tick, because any other timer may fire first.
   */
  get stallEndedMs(): Millis | null {
    const now = this.#ports.clock.now();
    return now > this.#lateMs ? now : this.#stallEndedMs;
  }

  start(): void {
    const { clock, node } = this.#ports;
    const { detectionMs } = node.config.timeouts;
    this.#lateMs = clock.now() + detectionMs;
    const delayMs = (this.#pulse.ticksAhead * detectionMs) / TICKS_IN_A_DETECTION;
    this.#cancel = clock.alarm(delayMs, () => {
      this.read();
      const isLate = clock.now() > this.#lateMs;
      this.#step({ kind: 'tick', isLate, beatTicks: beatTicksOf(detectionMs) });
      if (isLate) {
        this.#stallEndedMs = clock.now();
        this.#ports.post({ kind: 'check-lease' });
      }
      this.start();
    });
  }

  stop(): void {
    this.#cancel();
    this.#socket.close();
  }

  /** Reports each dark peer of which a packet has come. */
  read(): void {
    const { asked: peers } = this.#ports.node.pulse;
    if (peers !== this.#peers) this.#step({ kind: 'peers', peers });
    this.#peers = peers;
    for (const packet of this.#socket.receive()) {
      if (this.#keys.isAuthentic(packet)) this.#step({ kind: 'packet', packet });
    }
  }

  #step(event: PulseEvent): void {
    for (const effect of this.#pulse.step(event)) {
      if (effect.kind === 'ping') this.#send(effect.address, effect.ping);
      else this.#ports.post(effect);
    }
  }

  #send(address: string, ping: Ping): void {
    const tagged = this.#keys.tagged(ping);
    if (tagged !== null) this.#socket.send(address, tagged);
  }
}
