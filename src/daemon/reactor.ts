/**
 * The event loop of a daemon: one queue of events, and one timer. A turn handles all queued events,
 * then `deadline` if the timer has fired, and ends with `turn-ended`.
 *
 * A paused or starved process wakes with an overdue timer and with unread messages in its sockets. If it
 * acted on the timer first, it would declare healthy peers dead. So a late timer takes three steps:
 *
 * 1. `woke-late` comes before any other event, and expired leases end at once.
 * 2. The sockets get a few rounds of Node's event loop. Each round has a `beat`, so heartbeats go on.
 * 3. `deadline` comes last.
 */
import type { Millis } from '../lib/ids.ts';
import type { NodeEvent } from './events.ts';
import type { World } from './world.ts';

export type ReactorOptions = Pick<World, 'clock' | 'wallMs' | 'crash'> & {
  readonly step: (event: NodeEvent) => void;
  /** A timer that is later than this shows a pause. */
  readonly lateMs: Millis;
  /** Rounds that a late timer leaves to the sockets. Default: 3. */
  readonly drainRounds?: number;
};

type Timer = { readonly atMs: Millis; readonly cancel: () => void; isLate: boolean };

const LONGEST_WAIT_MS = 1_000;
const DRAIN_ROUNDS = 3;

export class Reactor {
  readonly #options: ReactorOptions;
  readonly #queue: NodeEvent[] = [];
  #isRunning = false;
  #isScheduled = false;
  /** The timer has fired, so the next turn has a `deadline`. */
  #isDue = false;
  #timer: Timer | null = null;
  #wakeAtMs: Millis = Infinity;

  constructor(options: ReactorOptions) {
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  start(): void {
    this.#isRunning = true;
    this.#step({ kind: 'start' });
    this.#schedule();
  }

  stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
    this.#queue.length = 0;
  }

  /** Stops the loop, and reports the first error. */
  fail(error: unknown): void {
    if (!this.#isRunning) return;
    this.stop();
    this.#options.crash(error);
  }

  post(event: NodeEvent): void {
    if (!this.#isRunning) return;
    this.#queue.push(event);
    this.#schedule();
  }

  /** Sets the time of the next `deadline`. It takes effect at the end of the turn. */
  wakeAt(atMs: Millis): void {
    this.#wakeAtMs = atMs;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void Promise.resolve().then(() => this.#turn());
  }

  #turn(): void {
    const beganMs = this.#options.clock.now();
    this.#reportLateness();
    this.#emptyQueue();
    if (this.#isDue) {
      this.#isDue = false;
      this.#step({ kind: 'deadline' });
      this.#emptyQueue();
    }
    this.#isScheduled = false;
    this.#endTurn();
    // A deadline before this turn means "at once". It must not count as lateness.
    if (this.#isRunning) this.#setTimer(Math.max(this.#wakeAtMs, beganMs));
  }

  #emptyQueue(): void {
    for (let event = this.#queue.shift(); event !== undefined; event = this.#queue.shift()) {
      this.#step(event);
    }
  }

  #endTurn(): void {
    this.#step({ kind: 'turn-ended', wallMs: this.#options.wallMs() });
  }

  /** Each turn checks, because a message may reach a thawed process before its timer does. */
  #reportLateness(): void {
    const timer = this.#timer;
    if (timer === null || timer.isLate) return;
    const byMs = this.#options.clock.now() - timer.atMs;
    if (byMs <= this.#options.lateMs) return;
    timer.isLate = true;
    this.#step({ kind: 'woke-late', byMs });
    this.#endTurn();
  }

  /** An earlier deadline replaces the timer. A later one waits until the timer has fired. */
  #setTimer(wantedMs: Millis): void {
    const { clock, drainRounds = DRAIN_ROUNDS } = this.#options;
    const now = clock.now();
    const atMs = Math.min(wantedMs, now + LONGEST_WAIT_MS);
    if (this.#timer !== null && this.#timer.atMs <= atMs) return;
    this.#timer?.cancel();
    const cancel = clock.alarm(Math.max(0, atMs - now), () => {
      this.#reportLateness();
      this.#drain(timer, timer.isLate ? drainRounds : 0);
    });
    const timer: Timer = { atMs, cancel, isLate: false };
    this.#timer = timer;
  }

  #drain(timer: Timer, roundsLeft: number): void {
    if (this.#timer !== timer || !this.#isRunning) return;
    if (roundsLeft > 0) {
      this.#step({ kind: 'beat' });
      this.#options.clock.alarm(0, () => this.#drain(timer, roundsLeft - 1));
      return;
    }
    this.#timer = null;
    this.#isDue = true;
    this.#schedule();
  }

  #step(event: NodeEvent): void {
    try {
      if (this.#isRunning) this.#options.step(event);
    } catch (error) {
      this.fail(error);
    }
  }
}
