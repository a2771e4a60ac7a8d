/**
 * Resolves a path like realpath(3), but follows only links of root or of this process's user. Otherwise an application
 * could replace a mount point by a link to `/etc`, and have its own files mounted there.
 *
 * Reference: symlink(7); sysctl `fs.protected_symlinks`, which covers sticky directories only.
 */

import { dirname, isAbsolute, join, resolve } from 'node:path';
import { HoldfastError } from '../../lib/error.ts';
import { constants, lstat, open, readlink } from '../files.ts';

/** As the kernel has it. */
const MOST_LINKS = 40;
const STICKY = 0o1000;

/**
 * What does not exist yet, or does not answer, has no links and stays as it is written.
 *
 * @throws HoldfastError PATH_NOT_TRUSTED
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
    const isOurs = facts.uid === 0 || facts.uid === process.getuid?.();
    if (!isOurs || links > MOST_LINKS) {
      throw new HoldfastError('PATH_NOT_TRUSTED', { path, link: next, uid: facts.uid });
    }
    const target = await readlink(next);
    if (isAbsolute(target)) at = '/';
    left.unshift(...partsOf(target));
  }
  return at;
}

/**
 * Gives `work` a path that leads to this directory, even if the owner of a parent puts a link in its place meanwhile.
 * `directory` has no links.
 *
 * @throws HoldfastError PATH_NOT_TRUSTED
 */
export async function withPinned<T>(
  directory: string,
  work: (path: string) => Promise<T>,
): Promise<T> {
  await using held = await open(directory, constants.O_DIRECTORY);
  const link = `/proc/${process.pid}/fd/${held.fd}`;
  const found = await readlink(link);
  if (found !== directory) throw new HoldfastError('PATH_NOT_TRUSTED', { directory, found });
  // As a part of a path the link is followed in any case.
  return await work(`${link}/.`);
}

/**
 * The first part of `path` that a user other than root can change, or null. `path` has no links. A sticky directory
 * such as /tmp protects the entries that root has already made in it.
 */
export async function exposedPart(path: string): Promise<string | null> {
  let at = '/';
  let sticky: string | null = null;
  for (const name of partsOf(path)) {
    at = join(at, name);
    const facts = await lstat(at).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return null;
      throw error;
    });
    if (facts === null) break;
    const writers = facts.gid === 0 ? constants.S_IWOTH : constants.S_IWOTH | constants.S_IWGRP;
    const isWritable = (facts.mode & writers) !== 0;
    if (facts.uid !== 0 || (isWritable && (facts.mode & STICKY) === 0)) return at;
    sticky = isWritable ? at : null;
  }
  return sticky;
}

/** @throws HoldfastError PATH_NOT_TRUSTED unless only root can change where `path` leads, and what it holds */
export async function requireProtected(path: string): Promise<void> {
  const target = await trustedPath(path);
  const exposed = await exposedPart(target);
  if (exposed !== null) {
    const detail = `only root may write to ${exposed}; fix that with chown root and chmod go-w`;
    throw new HoldfastError('PATH_NOT_TRUSTED', { detail });
  }
  // The owner of the directory that holds a link can replace that link.
  if (target !== resolve(path)) await requireProtected(dirname(path));
}

function partsOf(path: string): string[] {
  return path.split('/').filter((part) => part !== '' && part !== '.');
}
