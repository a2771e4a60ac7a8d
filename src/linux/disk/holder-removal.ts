/**
 * The steps that take a file system from its holders, within one timeout. The caller chooses their order.
 *
 * A dead disk never answers, so each step has a deadline. These deadlines are shares of the timeout.
 */
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { abortable, withDeadline } from '../deadline.ts';
import { isRunning } from '../process/process.ts';
import { run } from '../process/run.ts';
import {
  FilesystemHolders,
  type FilesystemUser,
  type Holders,
  type IsSpared,
  type MountCopies,
  type MountedFilesystem,
} from './filesystem-holders.ts';

export type RemovalOptions = {
  readonly subject: MountedFilesystem;
  readonly clock: Clock;
  readonly timeoutMs: Millis;
  readonly signal: AbortSignal;
};

/** Users get SIGTERM before this share, and SIGKILL after it. */
export const SIGKILL_FROM = 0.5;
/** No scan and no command lasts beyond this share. */
export const LAST_RESORT = 0.8;
/**
 * What umount(8) says of a namespace without the mount, or without a mount table. A copy that the kernel refuses to
 * unmount is "not mounted." with a full stop.
 */
const NO_COPY_SEEN = /: (not mounted|not found|No such file or directory\.?)$/;

export class HolderRemoval {
  /** One sentence for each signal that was sent. */
  readonly killed = new Set<string>();
  /** A user has got SIGKILL. */
  byForce = false;
  readonly #options: RemovalOptions;
  readonly #beganMs: Millis;
  readonly #holders: FilesystemHolders;
  readonly #signalled = new Set<number>();

  constructor(options: RemovalOptions, isSpared?: IsSpared) {
    this.#options = options;
    this.#beganMs = options.clock.now();
    this.#holders = new FilesystemHolders(options.subject, isSpared);
  }

  /** Null if the time for it is over. */
  async look(): Promise<Holders | null> {
    return this.isOver(LAST_RESORT) ? null : await this.within(LAST_RESORT, this.#holders.look());
  }

  /** `killFrom` is a share of the timeout. */
  signal(user: FilesystemUser, killFrom = SIGKILL_FROM): void {
    const { pid, command } = user;
    const signal = this.isOver(killFrom) ? 'SIGKILL' : 'SIGTERM';
    if (!isRunning(user) || (signal === 'SIGTERM' && this.#signalled.has(pid))) return;
    this.#signalled.add(pid);
    try {
      process.kill(pid, signal);
      this.byForce ||= signal === 'SIGKILL';
      this.killed.add(`killed ${pid} (${command}) with ${signal}`);
    } catch {
      // It has just left by itself.
    }
  }

  /** Returns the errors. */
  async unmount({ namespace, directories }: MountCopies): Promise<readonly string[]> {
    const umount = ['umount', ...inNamespace(namespace)];
    if (directories !== null)
      return await this.command(...umount, '--no-canonicalize', ...directories);
    const errors = await this.command(...umount, '--all-targets', this.#options.subject.source);
    return errors.filter((error) => !NO_COPY_SEEN.test(error));
  }

  /** Returns the errors. */
  async command(...argv: readonly string[]): Promise<readonly string[]> {
    const { signal } = this.#options;
    const share = this.isOver(SIGKILL_FROM) ? LAST_RESORT : SIGKILL_FROM;
    const timeoutMs = Math.max(1, this.#leftMs(share));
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

/** `mount` and `umount` enter a namespace only for the system call: no program and no library of a container is run. */
export function inNamespace(namespace: string | null): readonly string[] {
  return namespace === null ? [] : ['--namespace', namespace];
}

export function holdersAsText({ copies, loops, users, others }: Holders): string {
  const places = copies.flatMap(({ namespace, directories }) => {
    const where = namespace === null ? '' : ` in ${namespace}`;
    return directories?.map((directory) => `the mount ${directory}${where}`) ?? [];
  });
  const processes = users.map(({ pid, command }) => `${pid} (${command})`);
  const all = [...places, ...processes, ...loops, ...others];
  return all.join(', ') || 'a holder that /proc does not show';
}
