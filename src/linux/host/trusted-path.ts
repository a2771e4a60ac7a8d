/**
 * What root may do with a path of which another user may control a part. Otherwise an application could replace a
 * mount point by a link to `/etc`, and have its own files mounted there.
 *
 * There are two safe ways. Root *pins* the file and acts on the descriptor. Or, where a program takes only a name, root
 * requires that the path is *protected*: no other user can change any part of it. `test/tools/unsafe-paths.ts` refuses
 * the other ways. This process's own user counts as root.
 *
 * Each function throws HoldfastError PATH_NOT_TRUSTED for a link or a FUSE mount of another user, and else the errors
 * of its system calls. None has a deadline, so a dead disk can hold it up.
 *
 * Reference: symlink(7); sysctl `fs.protected_symlinks`, which covers sticky directories only.
 */

import { randomUUID } from 'node:crypto';
import type { Stats } from 'node:fs';
import { open as openUnshared } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join } from 'node:path';
import { HoldfastError } from '../../lib/error.ts';
import { openInThreadPool } from '../descriptors.ts';
import {
  constants,
  lstat,
  mkdir,
  open,
  opendir,
  readlink,
  rename,
  rm,
  writeFile,
} from '../files.ts';
import { inShare, shareOf } from '../thread-pool.ts';
import {
  handleOf,
  ignoring,
  isOurs,
  MOST_LINKS,
  mayBeUsersHardLink,
  PathWalk,
  partsOf,
  type WalkOptions,
  withPathOf,
} from './path-walk.ts';

/** Declare it with `await using`, because it keeps its mount busy. */
export type Pinned = AsyncDisposable & {
  /** Leads to this very file, also in a child that runs as root. `HANDLE/NAME` is an entry, and may be a link. */
  readonly handle: string;
  /** Where it was found, without links. It is for messages and for the mount table. */
  readonly path: string;
  readonly fd: number;
  readonly facts: Stats;
  /** Another user can put something else under its name. */
  readonly canBeSwapped: boolean;
  /** A link of root on the way that another user may have renamed to its place. */
  readonly movableLink: string | null;
};

const WITH_USERS_LINKS: WalkOptions = { followsUsersLinks: true };

/** Holds a file of any kind, without opening it for reading or writing. */
export async function pin(path: string, options: WalkOptions = {}): Promise<Pinned> {
  await using cleanUp = new AsyncDisposableStack();
  const walk = cleanUp.use(new PathWalk(path, options));
  const end = await walk.toEnd();
  const { facts, fd } = end;
  if (walk.exposed !== null && isOurs(facts.uid) && mayBeUsersHardLink(facts)) {
    const detail = `another user may have made the hard link ${end.path}; set fs.protected_hardlinks to 1`;
    throw new HoldfastError('PATH_NOT_TRUSTED', { detail });
  }
  cleanUp.move();
  return {
    // With the dot, the link in /proc is followed even by a call that follows no link at the end of a path.
    handle: facts.isDirectory() ? `${handleOf(end)}/.` : handleOf(end),
    path: end.path,
    fd,
    facts,
    canBeSwapped: ![null, end.path].includes(walk.exposed) || (end.parent?.isOpen ?? false),
    movableLink: walk.movableLink,
    [Symbol.asyncDispose]: () => walk[Symbol.asyncDispose](),
  };
}

/** Like `pin`, and refuses anything but a directory. */
export async function pinDirectory(path: string, options: WalkOptions = {}): Promise<Pinned> {
  const pinned = await pin(path, options);
  return pinned.facts.isDirectory() ? pinned : await refuse(pinned, `${path} is not a directory`);
}

/**
 * Pins the directory for a new mount, and makes it if it is missing. A user may have renamed one of root's links to
 * this path, such as a link to settings in /etc. So behind such a link, the mount must not hide any file.
 */
export async function pinMountPoint(path: string, options: WalkOptions = {}): Promise<Pinned> {
  const pinned = await pinDirectory(path, { ...options, createMode: 0o755 });
  const { movableLink } = pinned;
  if (movableLink === null || (await isEmpty(pinned).catch(() => false))) return pinned;
  const detail = `another user can replace ${movableLink}, and ${pinned.path} is not empty; name that directory itself`;
  return await refuse(pinned, detail);
}

/** Makes one directory in an existing one, unless the name is taken. */
export async function makeDirectory(path: string, options: WalkOptions = {}): Promise<void> {
  await using parent = await pinDirectory(dirname(path), options);
  await mkdir(`${handleOf(parent)}/${basename(path)}`)
    .catch(ignoring('EEXIST'))
    .catch(withPathOf(parent));
}

/** For a caller that has judged the result of `trustedPath`, and now acts on the pinned file. */
export function requireSamePlace({ path }: Pinned, judged: string): void {
  if (path === judged) return;
  throw new HoldfastError('PATH_NOT_TRUSTED', {
    detail: `${judged} was replaced by a link to ${path}`,
  });
}

/** Gives `work` the handle of a directory. */
export async function withPinned<T>(
  directory: string,
  work: (handle: string) => Promise<T>,
): Promise<T> {
  await using pinned = await pinDirectory(directory);
  return await work(pinned.handle);
}

/**
 * The first `mostBytes` of a regular file, as UTF-8. It refuses a named pipe or a device without opening it. If the
 * file's owner holds a lease on it, the read fails with EAGAIN instead of waiting.
 */
export async function readPinned(pinned: Pinned, mostBytes: number): Promise<string> {
  return (await readPinnedBytes(pinned, mostBytes)).toString('utf8');
}

/** As `readPinned`, for a file that is no text. */
export async function readPinnedBytes(pinned: Pinned, mostBytes: number): Promise<Buffer> {
  requireRegular(pinned);
  const read = async () => {
    await using file = await openUnshared(pinned.handle, constants.O_RDONLY | constants.O_NONBLOCK);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(mostBytes), 0, mostBytes, 0);
    return buffer.subarray(0, bytesRead);
  };
  // The handle does not tell on which disk the file lies.
  return await inShare(shareOf(pinned.path), read).catch(withPathOf(pinned));
}

/** `pin` and `readPinned` in one. */
export async function readRegular(path: string, mostBytes: number): Promise<string> {
  await using pinned = await pin(path);
  return await readPinned(pinned, mostBytes);
}

type Content = Parameters<typeof writeFile>[1];

/** Writes a new file durably. It fails with EEXIST if the name is taken, and leaves nothing after an error. */
export async function createFile(path: string, content: Content, mode: number): Promise<void> {
  await using directory = await pinDirectory(dirname(path), WITH_USERS_LINKS);
  const entry = `${handleOf(directory)}/${basename(path)}`;
  await writeNew(entry, content, mode).catch(withPathOf(directory));
}

/** Puts a new file in the place of any entry but a directory, in one step. It never writes to the old file. */
export async function replaceFile(path: string, content: Content, mode: number): Promise<void> {
  await using directory = await pinDirectory(dirname(path), WITH_USERS_LINKS);
  const entry = `${handleOf(directory)}/${basename(path)}`;
  const draft = `${entry}.${randomUUID()}`;
  await writeNew(draft, content, mode)
    .then(() => rename(draft, entry).finally(() => rm(draft, { force: true })))
    .catch(withPathOf(directory));
  await using entries = await open(directory.handle, 'r');
  await entries.sync();
}

/** Like `replaceFile`, for the output of a command. An operator may also name a device, such as /dev/stdout. */
export async function writeOutput(path: string, content: Content, mode: number): Promise<void> {
  if ((await exposedPart(dirname(path))) === null) await writeFile(path, content, { mode });
  else await replaceFile(path, content, mode);
}

/** Returns a descriptor that appends to a log, which may be new. Only in a protected directory may it be a device. */
export async function openLog(path: string, mode: number): Promise<number> {
  const { O_WRONLY, O_APPEND, O_CREAT, O_EXCL, O_NONBLOCK } = constants;
  const appending = O_WRONLY | O_APPEND;
  if ((await exposedPart(dirname(path))) === null)
    return await openInThreadPool(path, appending | O_CREAT, mode);
  await using existing = await pin(path).catch(ignoring('ENOENT'));
  if (existing !== null) {
    requireRegular(existing);
    return await openInThreadPool(existing.handle, appending | O_NONBLOCK);
  }
  return await withPinned(dirname(path), (handle) =>
    openInThreadPool(`${handle}/${basename(path)}`, appending | O_CREAT | O_EXCL, mode),
  );
}

/**
 * The first part on the way to `path` that a user other than root can change, or null. The end of the path may be
 * missing. A sticky directory such as /tmp protects the entries that root has already made in it.
 */
export async function exposedPart(path: string): Promise<string | null> {
  await using walk = new PathWalk(path);
  await walk.toEnd().catch((error: unknown) => walk.exposed ?? ignoring('ENOENT')(error));
  return walk.exposed;
}

/** @throws HoldfastError PATH_NOT_TRUSTED unless only root can change where `path` leads, and what it holds */
export async function requireProtected(path: string): Promise<void> {
  const exposed = await exposedPart(path);
  if (exposed === null) return;
  const detail = `only root may write to ${exposed}; fix that with chown root and chmod go-w`;
  throw new HoldfastError('PATH_NOT_TRUSTED', { detail });
}

/**
 * The name under which the mount table lists a path: like realpath(3), but with root's links only. It keeps no mount
 * busy, and what does not exist or fails to answer stays as it is written. The result is only a name, so it is not safe
 * to act on.
 */
export async function trustedPath(path: string): Promise<string> {
  const left = partsOf(path);
  let at = '/';
  let links = 0;
  for (let name = left.shift(); name !== undefined; name = left.shift()) {
    if (name === '..') {
      at = dirname(at);
      continue;
    }
    const next = join(at, name);
    const facts = await lstat(next).catch(() => null);
    if (facts?.isSymbolicLink() !== true) {
      at = next;
      continue;
    }
    links += 1;
    if (!isOurs(facts.uid) || links > MOST_LINKS) {
      throw new HoldfastError('PATH_NOT_TRUSTED', { path, link: next, uid: facts.uid });
    }
    const target = await readlink(next);
    if (isAbsolute(target)) at = '/';
    left.unshift(...partsOf(target));
  }
  return at;
}

async function refuse(pinned: Pinned, detail: string): Promise<never> {
  await pinned[Symbol.asyncDispose]();
  throw new HoldfastError('PATH_NOT_TRUSTED', { detail });
}

function requireRegular({ facts, path }: Pinned): void {
  if (facts.isFile()) return;
  throw new HoldfastError('PATH_NOT_TRUSTED', { detail: `${path} is not a regular file` });
}

async function isEmpty({ handle }: Pinned): Promise<boolean> {
  const entries = await opendir(handle);
  return (await entries.read().finally(() => entries.close())) === null;
}

async function writeNew(entry: string, content: Content, mode: number): Promise<void> {
  try {
    await writeFile(entry, content, { flag: 'wx', mode, flush: true });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall !== 'open') await rm(entry, { force: true });
    throw error;
  }
}
