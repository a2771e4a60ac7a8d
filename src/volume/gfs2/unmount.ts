/**
 * The graceful unmount of a volume. It needs an answer of the daemon, so only a child process may call umount(2).
 *
 * A node can stay a member only while the volume's own mount is there. So that mount goes last: first the users, then
 * the loop devices, the foreign mounts and the copies in all namespaces. If any of them remains, the volume is busy.
 *
 * The users get SIGTERM at once, because no group has asked them to exit.
 */
import type { Millis } from '../../lib/ids.ts';
import { pollUntil } from '../../linux/deadline.ts';
import { detachedUsers } from '../../linux/disk/detached-users.ts';
import type {
  FilesystemUser,
  Holders,
  MountCopies,
  MountedFilesystem,
} from '../../linux/disk/filesystem-holders.ts';
import {
  HolderRemoval,
  holdersAsText,
  inNamespace,
  LAST_RESORT,
  type RemovalOptions,
} from '../../linux/disk/holder-removal.ts';
import { mounts } from '../../linux/mounts.ts';
import { isRunning } from '../../linux/process/process.ts';
import type { Warning } from '../port.ts';

export type Busy = { readonly warning: Warning; readonly users: readonly FilesystemUser[] };
type Bound = Pick<RemovalOptions, 'clock' | 'signal'>;

const LIMIT_MS: Millis = 20_000;
const AGAIN_MS: Millis = 25;
/** For the users to end, before the next scan. */
const EXIT_MS: Millis = 500;
/** What `umount` says about a mount that is gone, or locked in a user namespace. */
const GONE_OR_LOCKED = /not mounted|no mount point|target namespace/;

export class VolumeUnmount {
  readonly #subject: MountedFilesystem;
  readonly #bound: Bound;
  readonly #removal: HolderRemoval;
  /** What the last round could not end. */
  #remaining: Holders = { copies: [], loops: [], users: [], others: [] };

  constructor(subject: MountedFilesystem, bound: Bound, timeoutMs = LIMIT_MS) {
    this.#subject = subject;
    this.#bound = bound;
    this.#removal = new HolderRemoval({ ...bound, subject, timeoutMs });
  }

  /** Goes on until the time is over, so the caller aborts it when the kernel is done. Null: the own mount is gone. */
  async run(): Promise<Busy | null> {
    const { clock, signal } = this.#bound;
    const { directory } = this.#subject;
    for (let holders = await this.#look(); holders !== null; holders = await this.#look()) {
      const refusing = (await this.#endUsers(holders.users)) ? await this.#unmount(holders) : [];
      // The deadline may have cut the commands of this round short.
      if (this.#removal.isOver(LAST_RESORT)) break;
      this.#remaining = { ...holders, copies: refusing };
      await clock.after(AGAIN_MS, signal);
    }
    if (!this.#isMounted) return null;
    const detail = `${directory} is held by ${holdersAsText(this.#remaining)}`;
    return { warning: { code: 'VOLUME_BUSY', detail }, users: this.#remaining.users };
  }

  get #isMounted(): boolean {
    const { number, directory } = this.#subject;
    return mounts().some((mount) => mount.device === number && mount.directory === directory);
  }

  /** Null if the time is over. */
  async #look(): Promise<Holders | null> {
    const hidden = await detachedUsers(this.#subject.number, this.#bound.signal);
    const holders = await this.#removal.look();
    if (holders === null) return null;
    const isNew = ({ pid }: FilesystemUser) => !holders.users.some((user) => user.pid === pid);
    return { ...holders, users: [...holders.users, ...hidden.filter(isNew)] };
  }

  /** The wait is shorter than a scan, so that the unmount comes before a supervisor has started the users again. */
  #endUsers(users: readonly FilesystemUser[]): Promise<boolean> {
    for (const user of users) this.#removal.signal(user);
    return pollUntil({ ...this.#bound, timeoutMs: EXIT_MS }, () => !users.some(isRunning));
  }

  /** Returns the copies that refuse. */
  async #unmount({ copies, loops }: Holders): Promise<readonly MountCopies[]> {
    const { directory } = this.#subject;
    // A loop device that is still in use goes with its last mount.
    for (const loop of loops) await this.#removal.command('losetup', '--detach', loop);
    for (const all of copies) {
      await this.#detachForeign(all);
      const copy = all.namespace === null ? withoutOldest(all, directory) : all;
      if (copy.directories?.length !== 0 && (await this.#refuses(copy))) return [copy];
    }
    if (this.#isMounted) await this.#removal.unmount({ namespace: null, directories: [directory] });
    return [];
  }

  /** A linked copy may be gone already, or be locked in a user namespace. Then it goes with the volume's own mount. */
  async #refuses(copy: MountCopies): Promise<boolean> {
    const errors = await this.#removal.unmount(copy);
    const lines = errors.flatMap((error) => error.split('\n'));
    return lines.some((line) => !copy.isLinked || !GONE_OR_LOCKED.test(line));
  }

  /** Their users keep them. One that stays shows when the copy below it refuses. */
  async #detachForeign({ namespace, foreign }: MountCopies): Promise<void> {
    const where = [...inNamespace(namespace), '--no-canonicalize'];
    for (const directory of foreign) {
      // Otherwise the unmount of a chroot's /dev/pts would propagate to the machine's own.
      await this.#removal.command('mount', ...where, '--make-rprivate', directory);
      await this.#removal.command('umount', ...where, '--lazy', directory);
    }
  }
}

function withoutOldest(copy: MountCopies, directory: string): MountCopies {
  const directories = copy.directories ?? [];
  const oldest = directories.lastIndexOf(directory);
  return { ...copy, directories: directories.filter((_, index) => index !== oldest) };
}
