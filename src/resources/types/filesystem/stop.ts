/**
 * The graceful stop of a file system. It ends when the device is free, not when umount(2) returns.
 *
 * A bind mount, a container or another mount namespace keeps an unmounted file system alive, with dirty pages in
 * memory. These pages are lost when the next owner fences this node.
 *
 * So the stop syncs, unmounts, and asks the kernel whether the device is free. If not, it unmounts the copies and
 * signals their users: SIGTERM first, then SIGKILL. It fails if the device is still held at the deadline.
 *
 * A dead disk never answers, so each call that touches the disk has a deadline.
 */
import type { Clock } from '../../../lib/clock.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { abortable, pollUntil, withDeadline } from '../../../linux/deadline.ts';
import { isFree } from '../../../linux/disk/block-device.ts';
import {
  FilesystemHolders,
  type FilesystemUser,
  type Holders,
  type MountCopies,
  type MountedFilesystem,
} from '../../../linux/disk/filesystem-holders.ts';
import { unmountDirectly } from '../../../linux/disk/mount-call.ts';
import type { MountWrites } from '../../../linux/disk/mount-writes.ts';
import { isRunning } from '../../../linux/process/process.ts';
import { run } from '../../../linux/process/run.ts';
import { unmountLazily } from '../../../linux/undo.ts';
import { OK, type Outcome } from '../../agent.ts';
import { failed } from '../../outcome.ts';
import { mountOn } from './checks.ts';

export type StopOptions = {
  readonly subject: MountedFilesystem;
  /** Closed by the stop; null when nothing was opened at the start. */
  readonly writes: MountWrites | null;
  /**
   * The unmount of a volume needs an answer of the daemon, so only a child process may call it. Its users get SIGTERM
   * at once, because no group has asked them to exit. No copy is unmounted while a user remains. A volume that is
   * still held at the deadline stays mounted, and the stop fails with VOLUME_BUSY.
   */
  readonly isVolume?: boolean;
  readonly clock: Clock;
  readonly timeoutMs: Millis;
  readonly signal: AbortSignal;
};

const AGAIN_MS: Millis = 25;
/** For the users of a volume to end, before the next scan. */
const EXIT_MS: Millis = 500;
/** Shares of the timeout. Processes may exit by themselves until the first one. */
const SIGTERM_FROM = 0.25;
const SIGKILL_FROM = 0.5;
/** Then the mount is taken off by force, and the stop has failed. */
const LAST_RESORT = 0.8;
/** The kernel detaches a mount first and finishes writing afterwards. It has until this share. */
const ALL = 0.95;

const NO_HOLDERS: Holders = { copies: [], loops: [], users: [], mountsBelow: [], others: [] };

export class FilesystemStop {
  readonly #options: StopOptions;
  readonly #beganMs: Millis;
  readonly #holders: FilesystemHolders;
  readonly #killed = new Set<string>();
  readonly #signalled = new Set<number>();
  #byForce = false;
  #found: Holders | null = null;

  constructor(options: StopOptions) {
    this.#options = options;
    this.#beganMs = options.clock.now();
    this.#holders = new FilesystemHolders(options.subject);
  }

  /** As of the last scan. */
  get users(): readonly FilesystemUser[] {
    return this.#found?.users ?? [];
  }

  async run(): Promise<Outcome> {
    const { subject, clock, signal } = this.#options;
    const { directory, source: device } = subject;
    const arrived = await this.#writeBack();
    if (arrived !== null && !this.#options.isVolume && mountOn(directory, subject) !== null) {
      await this.#within(SIGKILL_FROM, unmountDirectly(directory));
    }
    let refusals: readonly string[] =
      arrived === null ? [`${device} did not take all writes in time`] : [];
    for (;;) {
      const isMounted = mountOn(directory, subject) !== null;
      if (!isMounted && (await this.#within(ALL, isFree(device))) === true) break;
      if (this.#isOver(isMounted ? LAST_RESORT : ALL)) {
        return await this.#failed(refusals, isMounted);
      }
      // From then on the stop only waits for the kernel, which may still write.
      const isLate = this.#isOver(LAST_RESORT);
      const now = isLate ? null : await this.#within(LAST_RESORT, this.#holders.look());
      if (now !== null) {
        this.#found = now;
        refusals = await this.#end(now);
      }
      await clock.after(AGAIN_MS, signal);
    }
    const scenario = [...this.#killed].join('; ');
    if (arrived !== false) {
      return { ...OK, detail: scenario, ...(this.#byForce ? { byForce: true } : {}) };
    }
    return failed('WRITES_LOST', [`${device} lacks writes of ${directory}`, scenario].join('; '));
  }

  /** Whether all writes since the start have arrived; null: there was no answer in time. */
  async #writeBack(): Promise<boolean | null> {
    const { writes } = this.#options;
    if (writes === null) return true;
    try {
      return await this.#within(LAST_RESORT, writes.allArrived());
    } finally {
      await writes.close(); // what is open holds the mount
    }
  }

  /** Ends the holders, and returns the errors. */
  async #end({ copies, loops, users }: Holders): Promise<readonly string[]> {
    const refusals: string[] = [];
    if (this.#options.isVolume || this.#isOver(SIGTERM_FROM))
      for (const user of users) this.#signal(user);
    if (this.#options.isVolume && !(await this.#haveEnded(users))) return refusals;
    for (const copy of copies) refusals.push(...(await this.#unmount(copy)));
    for (const loop of loops) refusals.push(...(await this.#command('losetup', '--detach', loop)));
    return refusals;
  }

  /** Faster than a scan, so that the unmount comes before a supervisor has started the users again. */
  #haveEnded(users: readonly FilesystemUser[]): Promise<boolean> {
    const { clock, signal } = this.#options;
    return pollUntil({ clock, signal, timeoutMs: EXIT_MS }, () => !users.some(isRunning));
  }

  #signal(user: FilesystemUser): void {
    const { pid, command } = user;
    const signal = this.#isOver(SIGKILL_FROM) ? 'SIGKILL' : 'SIGTERM';
    if (!isRunning(user) || (signal === 'SIGTERM' && this.#signalled.has(pid))) return;
    this.#signalled.add(pid);
    try {
      process.kill(pid, signal);
      this.#byForce ||= signal === 'SIGKILL';
      this.#killed.add(`killed ${pid} (${command}) with ${signal}`);
    } catch {
      // It has just left by itself.
    }
  }

  /** `umount` enters a namespace only for the system call: no program and no library of a container is run. */
  async #unmount({ namespace, directories }: MountCopies): Promise<readonly string[]> {
    const where = namespace === null ? [] : ['--namespace', namespace];
    if (directories !== null) {
      return await this.#command('umount', ...where, '--no-canonicalize', ...directories);
    }
    // Most namespaces without a process do not have this mount, so an error means nothing.
    await this.#command('umount', ...where, '--all-targets', this.#options.subject.source);
    return [];
  }

  async #command(...argv: readonly string[]): Promise<readonly string[]> {
    const { signal } = this.#options;
    const part = this.#isOver(SIGKILL_FROM) ? LAST_RESORT : SIGKILL_FROM;
    const timeoutMs = Math.max(1, this.#leftMs(part));
    try {
      const { status, stderr } = await run(argv, { signal, timeoutMs });
      return status === 0 ? [] : [stderr.trim() || `${argv[0]}: status ${status}`];
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof HoldfastError)) throw error;
      return [String(error)];
    }
  }

  async #failed(refusals: readonly string[], isMounted: boolean): Promise<Outcome> {
    const { subject, clock, timeoutMs, signal } = this.#options;
    const { directory, source: device } = subject;
    const holders = this.#found ?? NO_HOLDERS;
    // A lazy unmount gets rid of the mounts below, but not of a user.
    const helpsToDetach = holders.mountsBelow.length > 0 && holders.users.length === 0;
    if (isMounted && this.#options.isVolume && !helpsToDetach) {
      return failed('VOLUME_BUSY', `${directory} is held by ${asText({ ...holders, copies: [] })}`);
    }
    const scenario = [...refusals, ...this.#killed];
    if (this.#found !== null) scenario.push(`${device} is held by ${asText(this.#found)}`);
    if (isMounted) {
      await unmountLazily(directory, { clock, signal, timeoutMs });
      scenario.push('unmounted by force');
    }
    return failed('UNMOUNT_FAILED', scenario.join('; '));
  }

  #leftMs(part: number): Millis {
    const { clock, timeoutMs } = this.#options;
    return this.#beganMs + timeoutMs * part - clock.now();
  }

  #isOver(part: number): boolean {
    return this.#leftMs(part) <= 0;
  }

  /** Null if that share of the timeout passes first. The call goes on in its thread. */
  async #within<T>(part: number, answer: Promise<T>): Promise<T | null> {
    const { clock, signal } = this.#options;
    const work = () => abortable(answer, signal);
    return await withDeadline({ clock, timeoutMs: this.#leftMs(part), work, late: () => null });
  }
}

function asText({ copies, loops, users, mountsBelow, others }: Holders): string {
  const places = copies.flatMap(({ namespace, directories }) => {
    const where = namespace === null ? '' : ` in ${namespace}`;
    return directories?.map((directory) => `the mount ${directory}${where}`) ?? [];
  });
  const processes = users.map(({ pid, command }) => `${pid} (${command})`);
  const all = [...places, ...processes, ...loops, ...mountsBelow, ...others];
  return all.join(', ') || 'a holder that /proc does not show';
}
