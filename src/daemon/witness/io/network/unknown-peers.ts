/**
 * The connections that have not proved a member's key yet. Any machine can open these, and each request costs the check
 * of a signature. So they are few, and the event loop answers one of them in each turn.
 * Members do not wait behind them.
 */
import type { Socket } from 'node:net';
import type { AlarmClock } from '../../../../lib/clock.ts';
import { Turns } from '../../../../linux/turns.ts';

const MAX_UNKNOWN_PEERS = 256;
/** A connection ends after this time, unless a request has succeeded. */
const TRIAL_MS = 10_000;

export class UnknownPeers {
  /** Oldest first, each with the function that cancels its time limit. */
  readonly #trials = new Map<Socket, () => void>();
  readonly #turns = new Turns();
  readonly #clock: AlarmClock;

  constructor(clock: AlarmClock) {
    this.#clock = clock;
  }

  /** A full list drops its oldest connection, so silent connections keep no server out. */
  add(socket: Socket): void {
    const [oldest] = this.#trials.keys();
    if (oldest !== undefined && this.#trials.size >= MAX_UNKNOWN_PEERS)
      this.remove(oldest.destroy());
    this.#trials.set(
      socket,
      this.#clock.alarm(TRIAL_MS, () => socket.destroy()),
    );
  }

  /** The connection has proved a key, or is closed. */
  remove(socket: Socket): void {
    this.#trials.get(socket)?.();
    this.#trials.delete(socket);
  }

  /** Runs a member's work at once, and an unknown peer's work in its turn. */
  run(socket: Socket, work: () => void): void {
    if (this.#trials.has(socket)) void this.#turns.take(socket).then(work);
    else work();
  }
}
