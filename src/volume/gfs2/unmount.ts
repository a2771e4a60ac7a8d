/**
 * The graceful unmount of a volume. It needs an answer of the daemon, so only a child process may call umount(2).
 *
 * A node whose volume is neither mounted nor released gets expelled. Which copies an unmount takes with it is hard to
 * predict. So an anchor holds the volume until a scan finds no other holder. If one remains, the own mount returns.
 *
 * The users get SIGTERM at once, because no group has asked them to exit.
 */
import type { Millis } from '../../lib/ids.ts';
import { pollUntil } from '../../linux/deadline.ts';
import {
  type FilesystemUser,
  type Holders,
  type MountCopies,
  NO_HOLDERS,
} from '../../linux/disk/filesystem-holders.ts';
import {
  HolderRemoval,
  holdersAsText,
  type RemovalOptions,
} from '../../linux/disk/holder-removal.ts';
import { stepsFor, type UnmountJob } from '../../linux/disk/unmounter/client.ts';
import { trustedPath } from '../../linux/host/trusted-path.ts';
import { mounts } from '../../linux/mounts.ts';
import { isRunning } from '../../linux/process/process.ts';
import type { Warning } from '../port.ts';
import { Anchor } from './anchor.ts';

export type Busy = { readonly warning: Warning; readonly users: readonly FilesystemUser[] };
type UnmountOptions = Omit<RemovalOptions, 'timeoutMs'> & {
  /** A path that nothing else uses. */
  readonly anchor: string;
  readonly timeoutMs?: Millis;
};

const LIMIT_MS: Millis = 40_000;
/** Shares of the limit. After the second one, the unmount goes on only while each scan finds fewer holders. */
const KILL_FROM = 0.25;
const GIVE_UP_FROM = 0.4;
const AGAIN_MS: Millis = 25;
/** For the users to end, before the next scan. */
const EXIT_MS: Millis = 500;
/** Without its own mount, the volume's directory is a local one. So the same copies may hold it only this long. */
const STANDSTILL_MS: Millis = 1_000;

/** `subject.directory` is the configured path. Null: the last mount is gone, and the kernel may still write. */
export async function unmountVolume(options: UnmountOptions): Promise<Busy | null> {
  const subject = { ...options.subject, directory: await ownDirectory(options) };
  return await new VolumeUnmount({ ...options, subject }).run();
}

/** The configured path may contain a link. A look at it blocks while a suspended volume is mounted there. */
async function ownDirectory({ subject, anchor }: UnmountOptions): Promise<string> {
  const ours = mounts().flatMap((mount) =>
    mount.device === subject.number ? mount.directory : [],
  );
  if (ours.includes(subject.directory)) return subject.directory;
  // The own mount is the oldest, unless an earlier daemon has removed it.
  const oldest = new Anchor(subject.number, anchor).holds ? undefined : ours[0];
  return oldest ?? (await trustedPath(subject.directory));
}

class VolumeUnmount {
  readonly #options: UnmountOptions;
  readonly #removal: HolderRemoval;
  readonly #anchor: Anchor;

  constructor(options: UnmountOptions) {
    this.#options = options;
    this.#anchor = new Anchor(options.subject.number, options.anchor);
    this.#removal = new HolderRemoval({ timeoutMs: LIMIT_MS, ...options }, (mount, table) =>
      this.#anchor.takesAlong(mount, table),
    );
  }

  async run(): Promise<Busy | null> {
    const { subject } = this.#options;
    if (!this.#anchor.holds) await this.#anchor.place(subject.directory);
    const remaining = await this.#removeHolders();
    if (remaining !== null && !this.#isMounted && this.#anchor.holds)
      await this.#anchor.restore(subject.directory);
    await this.#anchor.remove();
    if (remaining === null || !this.#isMounted) return null;
    const copies = remaining.copies.flatMap((copy) => without(copy, subject.directory));
    const detail = `${subject.directory} is held by ${holdersAsText({ ...remaining, copies })}`;
    return { warning: { code: 'VOLUME_BUSY', detail }, users: remaining.users };
  }

  get #isMounted(): boolean {
    const { number, directory } = this.#options.subject;
    return mounts().some((mount) => mount.device === number && mount.directory === directory);
  }

  /** Returns those that remain. A slow scan is no reason to give up. */
  async #removeHolders(): Promise<Holders | null> {
    const { clock, signal } = this.#options;
    const removal = this.#removal;
    let remaining = NO_HOLDERS;
    let fewest = { count: Infinity, atMs: clock.now() };
    for (let holders = await removal.look(); holders !== null; holders = await removal.look()) {
      remaining = holders;
      const haveEnded = await this.#endUsers(holders.users);
      const count = countOf(holders);
      if (count < fewest.count) fewest = { count, atMs: clock.now() };
      else if (this.#isInVain(fewest.atMs)) break;
      if (count === 0) return null;
      await removal.endResidents(holders);
      if (haveEnded && this.#anchor.holds) await this.#unmount(holders);
      await clock.after(AGAIN_MS, signal);
    }
    return remaining;
  }

  #isInVain(progressMs: Millis): boolean {
    if (this.#removal.isOver(GIVE_UP_FROM)) return true;
    // A process that has got a signal may close its files first, and take its container with it later.
    if (this.#isMounted || this.#removal.killed.size > 0) return false;
    return this.#options.clock.now() - progressMs >= STANDSTILL_MS;
  }

  /** The wait is shorter than a scan, so that the unmount comes before a supervisor has started the users again. */
  #endUsers(users: readonly FilesystemUser[]): Promise<boolean> {
    const { clock, signal } = this.#options;
    this.#removal.signal(users, KILL_FROM);
    return pollUntil({ clock, signal, timeoutMs: EXIT_MS }, () => !users.some(isRunning));
  }

  async #unmount({ copies, loops }: Holders): Promise<void> {
    // A loop device that is still in use goes with its last mount.
    for (const loop of loops) await this.#removal.command('losetup', '--detach', loop);
    const here = copies.find(({ namespace }) => namespace === null);
    if (here !== undefined) {
      const count = mounts().length;
      await this.#removal.unmount([jobFor(here)]);
      // An unmount may have propagated to the other namespaces. Then those wait for the next scan.
      if (mounts().length !== count) return;
    }
    await this.#removal.unmount(copies.filter((other) => other !== here).map(jobFor));
  }
}

/** The foreign mounts on a copy are detached, and their users keep them. */
function jobFor({ namespace, mounts, foreign, obstacles }: MountCopies): UnmountJob {
  const inTheWay = stepsFor('detach-privately', [...new Set([...obstacles, ...foreign])]);
  return { namespace, steps: [...inTheWay, ...stepsFor('unmount', mounts)] };
}

function countOf({ copies, loops, users, residents, unread }: Holders): number {
  return [copies.flatMap(({ mounts }) => mounts), loops, users, residents, unread].flat().length;
}

/** Leaves out a mount of this process's namespace. */
function without(copy: MountCopies, directory: string): readonly MountCopies[] {
  if (copy.namespace !== null) return [copy];
  const others = copy.mounts.filter((mount) => mount.directory !== directory);
  return others.length === 0 ? [] : [{ ...copy, mounts: others }];
}
