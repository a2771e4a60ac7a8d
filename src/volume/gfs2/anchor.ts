/**
 * A bind mount that keeps a volume alive while its other mounts are removed, and from which its own mount can return.
 *
 * It stands on a base of its own, so that it appears in no other mount namespace. A namespace that is made meanwhile
 * does get a copy. The base is shared, so that such a copy goes with the anchor.
 *
 * Reference: mount_namespaces(7).
 */
import { join } from 'node:path';
import { mkdir, rmdir } from '../../linux/files.ts';
import { pinMountPoint } from '../../linux/host/trusted-path.ts';
import { type Mount, mountAt } from '../../linux/mounts.ts';
import { attempt } from './abandon.ts';

const mount = (...words: readonly string[]) => attempt('mount', '--no-canonicalize', ...words);

export class Anchor {
  readonly directory: string;
  readonly #base: string;
  readonly #device: string;

  /** `device` is `major:minor`. `base` is a path that nothing else uses. */
  constructor(device: string, base: string) {
    this.#device = device;
    this.#base = base;
    this.directory = join(base, 'volume');
  }

  get holds(): boolean {
    return mountAt(this.directory)?.device === this.#device;
  }

  /** Look at `holds` afterwards. */
  async place(ownDirectory: string): Promise<void> {
    const base = this.#base;
    await this.remove();
    await mkdir(base, { recursive: true });
    await mount('-t', 'tmpfs', '-o', 'mode=700', '--make-private', '--make-shared', 'anchor', base);
    if (mountAt(base) === null) return;
    await mkdir(this.directory);
    await mount('--bind', '--make-private', ownDirectory, this.directory);
  }

  /** Whether this mount is the anchor, or a copy that goes with it. */
  takesAlong({ parentId }: Mount, table: readonly Mount[]): boolean {
    const [group] = peerGroups(mountAt(this.#base));
    const parent = table.find(({ id }) => id === parentId) ?? null;
    return group !== undefined && peerGroups(parent).includes(group);
  }

  /** @throws HoldfastError PATH_NOT_TRUSTED if a user has replaced the empty mount point by a link */
  async restore(ownDirectory: string): Promise<void> {
    await using mountPoint = await pinMountPoint(ownDirectory);
    await mount('--bind', this.directory, mountPoint.handle);
  }

  /** If no other mount is left, this is the real unmount. */
  async remove(): Promise<void> {
    if (mountAt(this.#base) === null) return;
    await attempt('umount', '--no-canonicalize', '--lazy', this.#base);
    if (mountAt(this.#base) === null) await rmdir(this.#base);
  }
}

/** Those of which it is a member or a slave. */
function peerGroups(mount: Mount | null): readonly string[] {
  return mount?.propagation.flatMap((tag) => tag.split(':')[1] ?? []) ?? [];
}
