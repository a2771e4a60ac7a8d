/**
 * Follows a path one name at a time, and holds each step by a descriptor. Use it through `trusted-path.ts`.
 *
 * A user who may write to a directory can replace each entry of it between a check and a use. But a descriptor keeps
 * its meaning. So the walk opens a name with O_PATH and O_NOFOLLOW, judges what it has got, and looks the next name up
 * in that descriptor. Such an open calls no driver, and waits for no named pipe and no file lease. The kernel follows
 * no link for the walk, so a link in /proc cannot lead it into another mount namespace.
 *
 * Reference: open(2) O_PATH, path_resolution(7), proc(5) `/proc/pid/fd`.
 */
import { isUtf8 } from 'node:buffer';
import { close, constants, fstat, open, readFileSync, type Stats } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { promisify } from 'node:util';
import { HoldfastError } from '../../lib/error.ts';
import { mkdir, readlink } from '../files.ts';
import { textOf } from '../kernel-files.ts';
import { KeyedMutex } from '../keyed-mutex.ts';
import { isWithin, mounts } from '../mounts.ts';
import { callInThreadPool, cLibrary } from '../native.ts';
import { inShare, shareOf } from '../thread-pool.ts';

/** As the kernel has them. */
export const MOST_LINKS = 40;
const PATH_MAX = 4_096;
const O_PATH = 0o10_000_000;
const STICKY = 0o1000;

export type WalkOptions = {
  /** Missing directories are made with this mode. */
  readonly createMode?: number;
  /**
   * Also follows another user's link, such as `current` in a deployment, if that user owns its target or the directory
   * of its target. The link then gives the user nothing that a rename would not.
   */
  readonly followsUsersLinks?: boolean;
  /**
   * Directories, without links, in which a container writes as root. The owner of a link proves nothing there, so no
   * link may lead out of them.
   */
  readonly containerVolumes?: readonly string[];
};

/** A file, directory or link that the walk holds. */
export type Step = {
  /** Where it was found, without links. A user may have moved it since. */
  readonly path: string;
  readonly fd: number;
  readonly facts: Stats;
  readonly mountId: number;
  /** Whether it grants writes to users beside its owner and root. */
  readonly isOpen: boolean;
  readonly parent: Step | null;
};

/** Walks of one path take turns, so a monitor that asks a dead disk each second holds one thread. */
const turns = new KeyedMutex();

/** A walk keeps the mounts on its way busy until it is disposed of. */
export class PathWalk implements AsyncDisposable {
  readonly #path: string;
  readonly #options: WalkOptions;
  readonly #held: number[] = [];
  #links = 0;
  #last: Step | null = null;
  #exposed: string | null = null;
  #movableLink: string | null = null;

  constructor(path: string, options: WalkOptions = {}) {
    this.#path = isAbsolute(path) ? path : `${process.cwd()}/${path}`;
    this.#options = options;
  }

  /** The first part of the way so far that another user can change. A sticky directory counts only as the last part. */
  get exposed(): string | null {
    return this.#exposed ?? (this.#last?.isOpen ? this.#last.path : null);
  }

  /** The first link of root on the way that another user may have renamed to its place. */
  get movableLink(): string | null {
    return this.#movableLink;
  }

  /** @throws HoldfastError PATH_NOT_TRUSTED; the errors of open(2) and mkdir(2) */
  async toEnd(): Promise<Step> {
    return await turns.run(this.#path, async () =>
      this.#along(await this.#hold(null, '/'), this.#path, this.#options.createMode),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closing = this.#held.splice(0).map((fd) => this.#onThread(() => promisify(close)(fd)));
    await Promise.allSettled(closing);
  }

  #onThread<T>(call: () => Promise<T>): Promise<T> {
    return inShare(shareOf(this.#path), call);
  }

  async #along(start: Step, path: string, createMode: number | undefined): Promise<Step> {
    let at = start;
    while (isAbsolute(path) && at.parent !== null) at = at.parent;
    for (const name of partsOf(path)) {
      this.#last = at;
      const next = name === '..' ? (at.parent ?? at) : await this.#enter(at, name, createMode);
      at = next.facts.isSymbolicLink() ? await this.#follow(at, next, createMode) : next;
    }
    this.#last = at;
    return at;
  }

  async #enter(parent: Step, name: string, createMode: number | undefined): Promise<Step> {
    const create = async (error: unknown) => {
      if (createMode === undefined || errnoOf(error) !== 'ENOENT') throw error;
      await mkdir(`${handleOf(parent)}/${name}`, createMode).catch(ignoring('EEXIST'));
      return await this.#hold(parent, name);
    };
    const step = await this.#hold(parent, name).catch(create).catch(withPathOf(parent));
    const { facts, isOpen } = step;
    const keepsEntries = facts.isDirectory() && (facts.mode & STICKY) !== 0;
    const isPlanted = parent.isOpen && mayBeUsersHardLink(facts);
    if (!isOurs(facts.uid) || (isOpen && !keepsEntries) || isPlanted) this.#exposed ??= step.path;
    return step;
  }

  async #follow(directory: Step, link: Step, createMode: number | undefined): Promise<Step> {
    const { followsUsersLinks = false, containerVolumes = [] } = this.#options;
    const { uid } = link.facts;
    const refusal = () =>
      new HoldfastError('PATH_NOT_TRUSTED', { path: this.#path, link: link.path, uid });
    this.#links += 1;
    if (this.#links > MOST_LINKS || !(isOurs(uid) || followsUsersLinks)) throw refusal();

    const volumes = containerVolumes.filter((volume) => isWithin(directory.path, volume));
    const isFixed = this.#exposed === null && volumes.length === 0;
    const text = await (isFixed ? readlink(link.path) : textOfHeld(link));
    if (isOurs(uid) && volumes.length === 0) {
      if (!isFixed) this.#movableLink ??= link.path;
      return await this.#along(directory, text, createMode);
    }

    // A target that is missing cannot be judged, so it must not pass for a path that may be created.
    const target = await this.#along(directory, text, undefined).catch(ignoring('ENOENT'));
    if (target === null || !volumes.every((volume) => isWithin(target.path, volume)))
      throw refusal();
    if (isOurs(uid) || target.facts.uid === uid || target.parent?.facts.uid === uid) return target;
    throw refusal();
  }

  async #hold(parent: Step | null, name: string): Promise<Step> {
    const path = join(parent?.path ?? '', name);
    const entry = parent === null ? name : `${handleOf(parent)}/${name}`;
    const openWith = (flags: number) =>
      this.#onThread(() => promisify(open)(entry, O_PATH | constants.O_NOFOLLOW | flags));
    // Only O_DIRECTORY triggers an automount.
    const fd =
      (await openWith(constants.O_DIRECTORY).catch(ignoring('ENOTDIR'))) ?? (await openWith(0));
    this.#held.push(fd);

    const mountId = mountIdOf(fd);
    if (parent !== null && mountId !== parent.mountId && mayBeUsersMount(mountId)) {
      this.#exposed ??= path;
      const detail = `${path} is a mount of another user, or has just been unmounted`;
      throw new HoldfastError('PATH_NOT_TRUSTED', { detail });
    }
    const facts = await this.#onThread(() => promisify(fstat)(fd));
    return { path, fd, facts, mountId, parent, isOpen: await isOpen({ path, fd, facts }) };
  }
}

/** A path that leads to the held file itself, for this process and for its children that run as root. */
export const handleOf = ({ fd }: Pick<Step, 'fd'>): string => `/proc/${process.pid}/fd/${fd}`;

export const isOurs = (uid: number): boolean => uid === 0 || uid === process.getuid?.();

export function partsOf(path: string): string[] {
  return path.split('/').filter((part) => part !== '' && part !== '.');
}

/** If not, any user can give a file of root a second name in the same file system. Distributions turn it on. */
export function areHardLinksProtected(): boolean {
  return textOf('/proc/sys/fs/protected_hardlinks') !== '0';
}

export function mayBeUsersHardLink(facts: Stats): boolean {
  return !facts.isDirectory() && facts.nlink > 1 && !areHardLinksProtected();
}

/** For `catch`: gives null for the errors with these codes. */
export function ignoring(...codes: readonly string[]) {
  return (error: unknown): null => {
    if (codes.includes(errnoOf(error) ?? '')) return null;
    throw error;
  };
}

/** For `catch`: lets the message name the path that the operator knows, instead of the descriptor. */
export function withPathOf(step: Pick<Step, 'path' | 'fd'>) {
  return (error: Error): never => {
    error.message = error.message.replaceAll(handleOf(step), step.path.replace(/^\/$/, ''));
    throw error;
  };
}

const errnoOf = (error: unknown) => (error as NodeJS.ErrnoException).code;

function mountIdOf(fd: number): number {
  return Number(/^mnt_id:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8'))?.[1]);
}

/** A user's FUSE server can claim any owner for its files, or never answer. So the mount table is asked instead. */
function mayBeUsersMount(mountId: number): boolean {
  const mount = mounts().find(({ id }) => id === mountId);
  if (mount === undefined) return true;
  const user = mount.superOptions.find((option) => option.startsWith('user_id='));
  return user !== undefined && !isOurs(Number(user.split('=')[1]));
}

/** The group root is trusted. But with an ACL, the bits of the group stand for other users too. See acl(5). */
async function isOpen(step: Pick<Step, 'path' | 'fd' | 'facts'>): Promise<boolean> {
  const { path, facts } = step;
  if (facts.isSymbolicLink()) return false;
  if ((facts.mode & constants.S_IWOTH) !== 0) return true;
  if ((facts.mode & constants.S_IWGRP) === 0) return false;
  if (facts.gid !== 0) return true;
  const { getxattr } = cLibrary();
  const acl = 'system.posix_acl_access';
  return (await callInThreadPool(shareOf(path), getxattr, handleOf(step), acl, null, 0)) > 0;
}

/** Node reads a link only by its name, which may belong to another link by now. */
async function textOfHeld({ path, fd }: Step): Promise<string> {
  const text = Buffer.alloc(PATH_MAX);
  const { readlinkat } = cLibrary();
  const bytes = await callInThreadPool(shareOf(path), readlinkat, fd, '', text, text.length);
  // Decoded with replacements, the text would name another file than it does for the kernel.
  if (bytes > 0 && isUtf8(text)) return text.toString('utf8', 0, bytes);
  throw new HoldfastError('PATH_NOT_TRUSTED', { detail: `the link ${path} cannot be read` });
}
