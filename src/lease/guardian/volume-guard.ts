/**
 * Suspends the mount of a volume at the end of its lease. Unlike a group, a volume is never torn down here: a later
 * lease lets the daemon resume it. The death of the daemon changes no deadline.
 */
import type { AlarmClock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import type { RegisteredVolume } from './messages.ts';

export type VolumeGuardOptions = {
  readonly clock: AlarmClock;
  /** Keeps the kernel's lock manager running while no daemon does. */
  readonly holdMonitor: () => void;
  readonly suspend: (table: string) => Promise<void>;
  /** Looks for the users of the mount, so that a suspension can stop them first. */
  readonly noteUsers?: (table: string) => Promise<void>;
  /** Stores the lock tables, in case this process dies (`left-over.ts`). */
  readonly remember: (tables: readonly string[]) => void;
  readonly log: (line: string) => void;
};

/** The kernel undoes a suspension at the end of a recovery, so the guard repeats it. */
const REPEAT_MS: Millis = 25;
/** The search for users pauses this many times as long as it has run, and at least this long. */
const PAUSE_FACTOR = 100;
const SHORTEST_PAUSE_MS: Millis = 1_000;

export class VolumeGuard {
  readonly #options: VolumeGuardOptions;
  readonly #registered = new Map<
    string,
    { readonly message: RegisteredVolume; cancel: () => void }
  >();
  #lastFailure = '';
  /** Infinity while a search runs. */
  #nextSearchMs: Millis = 0;

  constructor(options: VolumeGuardOptions) {
    this.#options = options;
  }

  get registered(): readonly RegisteredVolume[] {
    return [...this.#registered.values()].map(({ message }) => message);
  }

  register(message: RegisteredVolume): void {
    const { clock, holdMonitor, remember } = this.#options;
    const { table, serveUntilMs } = message;
    const { size } = this.#registered;
    this.#registered.get(table)?.cancel();
    if (serveUntilMs === null) this.#registered.delete(table);
    else {
      holdMonitor();
      const now = clock.now();
      this.#suspendAfter(Math.max(0, serveUntilMs - now), message);
      if (now < serveUntilMs && now >= this.#nextSearchMs) void this.#searchUsers();
    }
    if (this.#registered.size !== size) remember([...this.#registered.keys()]);
  }

  /** The next guardian guards the volumes now. */
  release(): void {
    for (const { cancel } of this.#registered.values()) cancel();
    this.#registered.clear();
  }

  /** Before this process ends. */
  async suspendAll(): Promise<void> {
    await Promise.all([...this.#registered.keys()].map((table) => this.#suspend(table)));
  }

  /** Never rejects. A suspension finds all users without the notes too. */
  async #searchUsers(): Promise<void> {
    const { clock, noteUsers } = this.#options;
    if (noteUsers === undefined) return;
    const beganMs = clock.now();
    this.#nextSearchMs = Infinity;
    for (const table of this.#registered.keys())
      await noteUsers(table).catch((error: unknown) =>
        this.#complain(`cannot note the users of ${table}: ${String(error)}`),
      );
    const now = clock.now();
    this.#nextSearchMs = now + Math.max(SHORTEST_PAUSE_MS, PAUSE_FACTOR * (now - beganMs));
  }

  #suspendAfter(delayMs: Millis, message: RegisteredVolume): void {
    const cancel = this.#options.clock.alarm(delayMs, async () => {
      await this.#suspend(message.table);
      if (this.#registered.get(message.table)?.message === message)
        this.#suspendAfter(REPEAT_MS, message);
    });
    this.#registered.set(message.table, { message, cancel });
  }

  #suspend(table: string): Promise<void> {
    return this.#options
      .suspend(table)
      .catch((error: unknown) => this.#complain(`cannot suspend ${table}: ${String(error)}`));
  }

  #complain(failure: string): void {
    if (failure !== this.#lastFailure) this.#options.log(failure);
    this.#lastFailure = failure;
  }
}
