/**
 * Pauses the mount of a volume at the end of its lease. Unlike a group, a volume is never torn down here: a later lease
 * lets the daemon resume it. The death of the daemon changes no deadline.
 */
import type { AlarmClock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import type { ArmedVolume } from './messages.ts';

export type VolumeGuardOptions = {
  readonly clock: AlarmClock;
  /** Keeps the kernel's lock manager running while no daemon does. */
  readonly holdMonitor: () => void;
  readonly pause: (table: string) => Promise<void>;
  /** Looks for the users of the mount, so that a pause can stop them first. */
  readonly noteUsers?: (table: string) => Promise<void>;
  /** Stores the lock tables, in case this process dies (`left-over.ts`). */
  readonly remember: (tables: readonly string[]) => void;
  readonly log: (line: string) => void;
};

/** The kernel undoes a pause at the end of a recovery, so the guard repeats it. */
const REPEAT_MS: Millis = 25;
/** The search for users rests so many times as long as it has run, and at least so long. */
const REST_FACTOR = 100;
const LEAST_REST_MS: Millis = 1_000;

export class VolumeGuard {
  readonly #options: VolumeGuardOptions;
  readonly #armed = new Map<string, { readonly message: ArmedVolume; cancel: () => void }>();
  #lastFailure = '';
  /** Infinity while a search runs. */
  #nextSearchMs: Millis = 0;

  constructor(options: VolumeGuardOptions) {
    this.#options = options;
  }

  get armed(): readonly ArmedVolume[] {
    return [...this.#armed.values()].map(({ message }) => message);
  }

  arm(message: ArmedVolume): void {
    const { clock, holdMonitor, remember } = this.#options;
    const { table, serveUntilMs } = message;
    const { size } = this.#armed;
    this.#armed.get(table)?.cancel();
    if (serveUntilMs === null) this.#armed.delete(table);
    else {
      holdMonitor();
      const now = clock.now();
      this.#pauseAfter(Math.max(0, serveUntilMs - now), message);
      if (now < serveUntilMs && now >= this.#nextSearchMs) void this.#searchUsers();
    }
    if (this.#armed.size !== size) remember([...this.#armed.keys()]);
  }

  /** The next guardian guards the volumes now. */
  release(): void {
    for (const { cancel } of this.#armed.values()) cancel();
    this.#armed.clear();
  }

  /** Before this process ends. */
  async pauseAll(): Promise<void> {
    await Promise.all([...this.#armed.keys()].map((table) => this.#pause(table)));
  }

  /** Never rejects. A pause finds all users without the notes too. */
  async #searchUsers(): Promise<void> {
    const { clock, noteUsers } = this.#options;
    if (noteUsers === undefined) return;
    const beganMs = clock.now();
    this.#nextSearchMs = Infinity;
    for (const table of this.#armed.keys())
      await noteUsers(table).catch((error: unknown) =>
        this.#complain(`cannot note the users of ${table}: ${String(error)}`),
      );
    const now = clock.now();
    this.#nextSearchMs = now + Math.max(LEAST_REST_MS, REST_FACTOR * (now - beganMs));
  }

  #pauseAfter(delayMs: Millis, message: ArmedVolume): void {
    const cancel = this.#options.clock.alarm(delayMs, async () => {
      await this.#pause(message.table);
      if (this.#armed.get(message.table)?.message === message) this.#pauseAfter(REPEAT_MS, message);
    });
    this.#armed.set(message.table, { message, cancel });
  }

  #pause(table: string): Promise<void> {
    return this.#options
      .pause(table)
      .catch((error: unknown) => this.#complain(`cannot pause ${table}: ${String(error)}`));
  }

  #complain(failure: string): void {
    if (failure !== this.#lastFailure) this.#options.log(failure);
    this.#lastFailure = failure;
  }
}
