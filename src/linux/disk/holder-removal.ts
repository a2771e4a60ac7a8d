/**
 * The steps that take a file system from its holders, within one timeout. The caller chooses their order.
 *
 * A dead disk never answers, so each step has a deadline. These deadlines are shares of the timeout.
 *
 * Root never enters a mount namespace that a user has made. A copy there goes by propagation, or with the last process
 * that keeps the namespace alive. Removing the mount point would drop such copies too, but also every other mount on
 * that directory in any namespace, even one in which a container is writing.
 */
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { abortable, withDeadline } from '../deadline.ts';
import { isRunning, isStuckInExit, sendSignal } from '../process/process.ts';
import { run } from '../process/run.ts';
import {
  FilesystemHolders,
  type FilesystemUser,
  type Holders,
  type IsSpared,
  type MountedFilesystem,
  processAsText,
} from './filesystem-holders.ts';
import { abortBusyFuse, waitsForFuse } from './fuse-abort.ts';
import { type UnmountJob, unmountAll } from './unmounter/client.ts';

export type RemovalOptions = {
  readonly subject: MountedFilesystem;
  readonly clock: Clock;
  readonly timeoutMs: Millis;
  /** Users get SIGKILL at most this long after the first call of `signal`, however long the timeout is. */
  readonly graceMs?: Millis;
  readonly signal: AbortSignal;
};

/** Users get SIGTERM before this share, and SIGKILL after it. */
export const SIGKILL_FROM = 0.5;
/** No scan and no command lasts beyond this share. */
export const LAST_RESORT = 0.8;
/** Residents have no file open, so they need little time between SIGTERM and SIGKILL. */
const RESIDENTS_GRACE_MS: Millis = 1_000;
/** Suspects get SIGTERM after this long without a known holder, and SIGKILL after twice as long. */
const SUSPECTS_STEP_MS: Millis = 500;
/** After this long without a known holder, the suspects have had their signals too. */
const IN_VAIN_MS: Millis = 2_000;
/** A killed process may wait this long for a FUSE server. */
const FUSE_GRACE_MS: Millis = 500;
/** Of each kind in a message. A user can start thousands of processes. */
const MOST_NAMED = 20;

export class HolderRemoval {
  /** One sentence for each signal that was sent. */
  readonly killed = new Set<string>();
  /** A user has got SIGKILL. */
  byForce = false;
  readonly #options: RemovalOptions;
  readonly #beganMs: Millis;
  readonly #holders: FilesystemHolders;
  readonly #signalled = new Set<number>();
  /** Those that have got SIGKILL, by pid, with the time of the first one. */
  readonly #dying = new Map<number, FilesystemUser & { readonly sinceMs: Millis }>();
  /** The users and residents of all scans so far, by pid. */
  readonly #seen = new Map<number, FilesystemUser>();
  /** When the users got their turn; null before that. */
  #usersSinceMs: Millis | null = null;
  /** When the residents got their turn; null before that. */
  #residentsSinceMs: Millis | null = null;
  /** Since when no known holder is left, and the suspects of the last scan; null while there is a known holder. */
  #unexplained: { readonly sinceMs: Millis; readonly pids: ReadonlySet<number> } | null = null;

  constructor(options: RemovalOptions, isSpared?: IsSpared) {
    this.#options = options;
    this.#beganMs = options.clock.now();
    this.#holders = new FilesystemHolders(options.subject, isSpared);
  }

  /** Null if the time for it is over. It first frees the killed holders that cannot exit. */
  async look(): Promise<Holders | null> {
    this.#freeFromFuse();
    return this.isOver(LAST_RESORT) ? null : await this.within(LAST_RESORT, this.#holders.look());
  }

  /** Whether the time for SIGKILL has come. `killFrom` is a share of the timeout. */
  mustKill(killFrom = SIGKILL_FROM): boolean {
    const { clock, graceMs = Infinity } = this.#options;
    const waitedMs = this.#usersSinceMs === null ? 0 : clock.now() - this.#usersSinceMs;
    return waitedMs >= graceMs || this.isOver(killFrom);
  }

  /**
   * The first call starts the grace, even without `users`: a scan may never see a process that keeps forking.
   * `killFrom` is a share of the timeout.
   */
  signal(users: readonly FilesystemUser[], killFrom = SIGKILL_FROM): void {
    this.#usersSinceMs ??= this.#options.clock.now();
    for (const user of users) this.#send(user, this.mustKill(killFrom) ? 'SIGKILL' : 'SIGTERM');
  }

  /**
   * Ends the copies in the namespaces of users. Call it after each scan. It does nothing while root has a mount,
   * because the unmount of that may propagate. A container whose files are still in use keeps its time too.
   */
  async endResidents({ copies, users, residents }: Holders): Promise<void> {
    const { clock, signal } = this.#options;
    if (copies.length > 0 || (users.length > 0 && !this.mustKill())) return;
    this.#residentsSinceMs ??= clock.now();
    const mustKill = this.#isGraceOver;
    for (const resident of residents) this.#send(resident, mustKill ? 'SIGKILL' : 'SIGTERM');
    if (!mustKill) return;
    const chase = this.#holders.chase((pid) => {
      if (signal.aborted || this.#signalled.has(pid)) return;
      sendSignal(pid, 'SIGKILL');
      this.byForce = true;
      this.killed.add('killed newly forked holders with SIGKILL');
    });
    await this.within(LAST_RESORT, chase);
  }

  /**
   * The last step. Call it after `endResidents`, and only with proof that the file system is still alive. It does
   * nothing while a known holder may explain that, and spares a process that was a suspect only for a moment.
   */
  endSuspects({ copies, loops, users, residents, others, suspects }: Holders): void {
    const nowMs = this.#options.clock.now();
    for (const holder of [...users, ...residents]) this.#seen.set(holder.pid, holder);
    // The last holder of a file system unmounts it while it exits, and /proc shows none of its files by then.
    const exiting = [...this.#seen.values()].filter(
      (user) => isRunning(user) && isStuckInExit(user.pid),
    );
    const known = [copies, loops, users, residents, others, exiting];
    if (!this.#isGraceOver || known.some((holders) => holders.length > 0)) {
      this.#unexplained = null;
      return;
    }
    const { sinceMs, pids } = this.#unexplained ?? { sinceMs: nowMs, pids: new Set() };
    this.#unexplained = { sinceMs, pids: new Set(suspects.map(({ pid }) => pid)) };
    if (nowMs - sinceMs < SUSPECTS_STEP_MS) return;
    const signal = nowMs - sinceMs < 2 * SUSPECTS_STEP_MS ? 'SIGTERM' : 'SIGKILL';
    for (const suspect of suspects) if (pids.has(suspect.pid)) this.#send(suspect, signal);
  }

  /** No step is left, because the holder is one that /proc does not show. */
  get isInVain(): boolean {
    if (this.#unexplained === null || !this.isOver(SIGKILL_FROM)) return false;
    return this.#options.clock.now() - this.#unexplained.sinceMs >= IN_VAIN_MS;
  }

  get #isGraceOver(): boolean {
    if (this.#residentsSinceMs === null) return false;
    const waitedMs = this.#options.clock.now() - this.#residentsSinceMs;
    return waitedMs >= RESIDENTS_GRACE_MS || this.isOver(SIGKILL_FROM);
  }

  #freeFromFuse(): void {
    const nowMs = this.#options.clock.now();
    const stuck = [...this.#dying.values()].filter(
      ({ uid, pid, sinceMs }) => uid > 0 && nowMs - sinceMs >= FUSE_GRACE_MS && waitsForFuse(pid),
    );
    for (const uid of new Set(stuck.map((holder) => holder.uid)))
      if (abortBusyFuse(uid) > 0) this.killed.add(`aborted the hanging FUSE mounts of uid ${uid}`);
  }

  #send(user: FilesystemUser, signal: 'SIGTERM' | 'SIGKILL'): void {
    if (!isRunning(user) || (signal === 'SIGTERM' && this.#signalled.has(user.pid))) return;
    this.#signalled.add(user.pid);
    if (signal === 'SIGKILL' && !this.#dying.has(user.pid))
      this.#dying.set(user.pid, { ...user, sinceMs: this.#options.clock.now() });
    try {
      process.kill(user.pid, signal);
      this.byForce ||= signal === 'SIGKILL';
      this.killed.add(`killed ${processAsText(user)} with ${signal}`);
    } catch {
      // It has just left by itself.
    }
  }

  /** Returns the errors. */
  unmount(jobs: readonly UnmountJob[]): Promise<readonly string[]> {
    return unmountAll(jobs, {
      signal: this.#options.signal,
      timeoutMs: Math.max(1, this.#leftMs(this.stepShare)),
    });
  }

  /** The share of the timeout until which a step may last that begins now. */
  get stepShare(): number {
    return this.isOver(SIGKILL_FROM) ? LAST_RESORT : SIGKILL_FROM;
  }

  /** Returns the errors. */
  async command(...argv: readonly string[]): Promise<readonly string[]> {
    const { signal } = this.#options;
    const timeoutMs = Math.max(1, this.#leftMs(this.stepShare));
    try {
      const { status, stderr } = await run(argv, { signal, timeoutMs });
      return status === 0 ? [] : [stderr.trim() || `${argv[0]}: status ${status}`];
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof HoldfastError)) throw error;
      return [String(error)];
    }
  }

  isOver(share: number): boolean {
    return this.#leftMs(share) <= 0;
  }

  /** Null if that share of the timeout passes first. The call goes on in its thread. */
  async within<T>(share: number, answer: Promise<T>): Promise<T | null> {
    const { clock, signal } = this.#options;
    const work = () => abortable(answer, signal);
    return await withDeadline({ clock, timeoutMs: this.#leftMs(share), work, late: () => null });
  }

  #leftMs(share: number): Millis {
    const { clock, timeoutMs } = this.#options;
    return this.#beganMs + timeoutMs * share - clock.now();
  }
}

export function holdersAsText(holders: Holders): string {
  const { copies, loops, users, residents, unread, others } = holders;
  const places = copies.flatMap(({ namespace, mounts }) => {
    const where = namespace === null ? '' : ` in ${namespace.file}`;
    return mounts.map(({ directory }) => `the mount ${directory}${where}`);
  });
  // Beside a mount of root, they are most likely only its propagated copies.
  const namespaces = (copies.length > 0 ? [] : residents).map(
    (resident) => `the mount namespace of ${processAsText(resident)}`,
  );
  const unknown = unread.map((file) => `perhaps a mount in ${file}`);
  const all = [places, users.map(processAsText), namespaces, loops, others, unknown];
  return all.flatMap(firstOf).join(', ') || 'a holder that /proc does not show';
}

/** Shortens a list for a message. */
export function firstOf(items: Iterable<string>): readonly string[] {
  const all = [...items];
  const rest = all.length - MOST_NAMED;
  return rest > 0 ? [...all.slice(0, MOST_NAMED), `${rest} more`] : all;
}
