/**
 * A bind mount that keeps a volume alive while its other mounts are removed, and from which its own mount can return.
 *
 * It stands on a base of its own, so that it appears in no other mount namespace. A namespace that is made meanwhile
 * does get a copy. The base is shared, so that such a copy goes with the anchor.
 *
 * Reference: mount_namespaces(7).
 */
import type { MountedFilesystem } from '../../linux/disk/filesystem-holders.ts';
import { mkdir, rmdir } from '../../linux/files.ts';
import { trustedPath } from '../../linux/host/trusted-path.ts';
import { mountAt } from '../../linux/mounts.ts';
import { attempt } from './abandon.ts';

const mount = (...words: readonly string[]) => attempt('mount', '--no-canonicalize', ...words);
const unmount = (directory: string) => attempt('umount', '--no-canonicalize', '--lazy', directory);

export class Anchor {
  readonly directory: string;
  readonly #subject: MountedFilesystem;

  constructor(subject: MountedFilesystem, directory: string) {
    this.#subject = subject;
    this.directory = directory;
  }

  get holds(): boolean {
    return mountAt(this.directory)?.device === this.#subject.number;
  }

  /** Look at `holds` afterwards. */
  async place(): Promise<void> {
    const { directory } = this;
    await this.remove();
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await mount('--bind', '--make-private', '--make-shared', directory, directory);
    await mount('--bind', '--make-private', this.#subject.directory, directory);
  }

  /** @throws HoldfastError PATH_NOT_TRUSTED if a user has replaced the empty mount point by a link */
  async restoreOwnMount(): Promise<void> {
    await mount('--bind', this.directory, await trustedPath(this.#subject.directory));
  }

  /** If no other mount is left, this is the real unmount. */
  async remove(): Promise<void> {
    const { directory } = this;
    if (this.holds) await unmount(directory);
    if (mountAt(directory) === null) return;
    await unmount(directory);
    if (mountAt(directory) === null) await rmdir(directory);
  }
}
