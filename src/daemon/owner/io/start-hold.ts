/**
 * Freezes the start of an application while the lease has lapsed, so that a short outage does not end a long recovery.
 * The timeout of the start is paused meanwhile. A start that its agent cannot freeze gets no such time.
 * A stop that must not run without a lease is held in the same way.
 *
 * A start may launch a process at any moment, also into a new cgroup. So the freeze is repeated.
 */
import type { Clock } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';
import type { Outcome } from '../../../resources/agent.ts';
import { LONGEST_LAPSE_MS } from '../lapse-rule.ts';
import { StorageClock } from './storage-clock.ts';

const FREEZE_EVERY_MS: Millis = 50;

export type StartHoldOptions = {
  readonly clock: Clock;
  /** The clock of the start without a hold. */
  readonly startClock: Clock;
  /** It may become true in the course of the start. */
  readonly canFreeze: () => boolean;
  readonly call: (verb: 'suspend' | 'resume') => Promise<Outcome>;
  /** Called once for each hold, when the freeze has succeeded. */
  readonly frozen: () => void;
  /** The start could not be frozen or thawed, and must end. */
  readonly failed: (outcome: Outcome) => void;
};

export class StartHold {
  /** For the timeout of the start. */
  readonly clock: StorageClock;
  readonly #options: StartHoldOptions;
  #isHeld = false;
  #isAnnounced = false;
  #isOver = false;
  /** Null: the start runs, and no call is under way. */
  #following: Promise<void> | null = null;

  constructor(options: StartHoldOptions) {
    this.#options = options;
    this.clock = new StorageClock(options.startClock, LONGEST_LAPSE_MS);
  }

  /** The start is frozen, or will be in a moment. */
  get isFrozen(): boolean {
    return this.#isHeld && this.#options.canFreeze();
  }

  set(isHeld: boolean): void {
    this.#isHeld = isHeld;
    this.#isAnnounced = false;
    this.clock.note('lease', this.isFrozen);
    if (isHeld && !this.#isOver) this.#following ??= this.#follow();
  }

  /** Resolves when no call is under way. What is still held stays frozen: only the next action may thaw it. */
  async end(): Promise<void> {
    this.#isOver = true;
    await this.#following;
  }

  /** After a stop that has succeeded, a thaw runs nothing. It lets the agent forget the freeze. */
  async endWithThaw(): Promise<void> {
    const wasFrozen = this.#following !== null;
    await this.end();
    if (wasFrozen) await this.#call('resume');
  }

  async #follow(): Promise<void> {
    do {
      while (this.#isHeld && !this.#isOver) {
        this.clock.note('lease', this.isFrozen);
        if (await this.#call('suspend')) this.#announce();
        await this.#options.clock.after(FREEZE_EVERY_MS);
      }
      if (!this.#isHeld) await this.#call('resume');
    } while (this.#isHeld && !this.#isOver);
    this.#following = null;
  }

  #announce(): void {
    if (!this.#isHeld || this.#isAnnounced) return;
    this.#isAnnounced = true;
    this.#options.frozen();
  }

  /** Whether the agent has done it. */
  async #call(verb: 'suspend' | 'resume'): Promise<boolean> {
    if (!this.#options.canFreeze()) return false;
    const outcome = await this.#options.call(verb);
    if (outcome.status === 0) return true;
    this.#isOver = true;
    this.#options.failed(outcome);
    return false;
  }
}
