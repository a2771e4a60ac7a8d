/**
 * Makes the kernel's NFS server release a file system after its export is gone. Two things keep the mount busy:
 * - locks (NFSv3) and open files (NFSv4) of clients;
 * - the server's cache of exports. Several runs of exportfs(8) in one second postpone its flush, and nothing triggers
 *   it later (`write_flush` in net/sunrpc/cache.c).
 *
 * Reference: Linux Documentation/filesystems/nfs/rpc-cache.rst; nfsctl in fs/nfsd.
 */

import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { readdir, readFile, stat, writeFile } from '../files.ts';
import { inHexadecimal } from './mapped-files.ts';
import { numberIn } from './superblock.ts';

export type NfsServerPlaces = {
  /** /proc/fs/nfsd */
  readonly nfsd: string;
  /** /proc/net/rpc */
  readonly caches: string;
};

const LOOK_EVERY_MS: Millis = 250;

/** Ends what clients hold on the file system of a directory; others keep theirs. */
export async function forgetClients({ nfsd }: NfsServerPlaces, directory: string): Promise<void> {
  // Without a server there are neither locks nor clients.
  await writeFile(`${nfsd}/unlock_filesystem`, directory).catch(() => {});
  const all = `${nfsd}/clients`;
  const clients = await readdir(all).catch(() => []);
  const mark = await superblockMark(directory);
  for (const client of clients) {
    const states = await readFile(`${all}/${client}/states`, 'utf8').catch(() => '');
    if (!states.includes(mark)) continue;
    await writeFile(`${all}/${client}/ctl`, 'expire\n').catch(() => {}); // it left meanwhile
  }
}

/** Resolves when the server remembers no export of the directory, or at the deadline: false. */
export async function exportForgotten(
  { caches }: NfsServerPlaces,
  directory: string,
  { clock, untilMs, signal }: { clock: Clock; untilMs: Millis; signal: AbortSignal },
): Promise<boolean> {
  while (await isRemembered(caches, directory)) {
    if (clock.now() >= untilMs) return false;
    // To flush any one of its caches makes the kernel look through all of them.
    await writeFile(`${caches}/auth.unix.gid/flush`, '1\n').catch(() => {});
    if (!(await isRemembered(caches, directory))) return true;
    await clock.after(LOOK_EVERY_MS, signal);
  }
  return true;
}

async function isRemembered(caches: string, directory: string): Promise<boolean> {
  const names = [`${caches}/nfsd.export/content`, `${caches}/nfsd.fh/content`];
  const texts = await Promise.all(names.map((name) => readFile(name, 'utf8').catch(() => '')));
  const written = directory.replace(/[\\\s]/g, octal);
  return texts.some((text) => text.split(/\s+/).includes(written));
}

function octal(character: string): string {
  return `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`;
}

/** How the server's list of states names the file system of a directory. */
async function superblockMark(directory: string): Promise<string> {
  const { dev } = await stat(directory).catch(() => ({ dev: 0 }));
  return `superblock: "${inHexadecimal(numberIn(dev))}:`;
}
