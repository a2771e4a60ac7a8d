/**
 * Checks a path that a server creates as root, such as a log. The server follows links, and may give the file to its
 * workers' user. So that user may own the file itself, but only root may decide where its name leads.
 */
import { dirname, isAbsolute } from 'node:path';
import { HoldfastError } from '../../lib/error.ts';
import { constants, lstat, readlink } from '../../linux/files.ts';
import { exposedPart, trustedPath } from '../../linux/host/trusted-path.ts';
import { isWithin } from '../../linux/mounts.ts';
import type { Setup } from './setup.ts';

export type CreatedPath = {
  /** Absolute. */
  readonly path: string;
  /** The setting that names it, for a message. */
  readonly origin: string;
};

const LOGS = '/var/log';
/** These lead to the server's own output. */
const OWN_OUTPUT = /^\/(dev\/std(out|err)|(dev|proc\/self)\/fd\/[12])$/;

/** @throws HoldfastError PATH_NOT_TRUSTED */
export async function requireSafeToCreate(
  paths: readonly CreatedPath[],
  setup: Setup,
): Promise<void> {
  for (const { path, origin } of paths) {
    const exposed = await setup.wait(exposedParent(path));
    if (exposed === null) continue;
    const detail =
      `root creates ${path} (${origin}), but another user can write to ${exposed}; ` +
      'choose a place below directories that only root can write to';
    throw new HoldfastError('PATH_NOT_TRUSTED', { detail });
  }
}

/**
 * A directory in which another user could redirect the path, or null.
 *
 * @throws HoldfastError PATH_NOT_TRUSTED if the path is a link that another user has left
 */
export async function exposedParent(path: string): Promise<string | null> {
  if (OWN_OUTPUT.test(path)) return null;
  const parent = dirname(path);
  const exposed = await exposedPart(parent);
  if (exposed !== null && !(await isLogDirectoryOfRoot(parent))) return exposed;
  // With a slash at its end, the name of a link means its target.
  const target = await readlink(path.replace(/\/+$/, '')).catch(() => null);
  if (target === null || OWN_OUTPUT.test(target)) return null;
  await trustedPath(path); // It also refuses a circle of links.
  return await exposedParent(isAbsolute(target) ? target : `${parent}/${target}`);
}

/** Ubuntu lets the group syslog write to /var/log. Every server of that system trusts this group with its logs. */
async function isLogDirectoryOfRoot(directory: string): Promise<boolean> {
  if (!isWithin(directory, LOGS)) return false;
  const facts = await lstat(directory).catch(() => null);
  if (facts?.uid !== 0 || (facts.mode & constants.S_IWOTH) !== 0) return false;
  if (directory === LOGS) return true;
  return (facts.mode & constants.S_IWGRP) === 0 && (await isLogDirectoryOfRoot(dirname(directory)));
}
