/**
 * The folder in which an NFS server remembers its clients. It lies on a shared disk, so the next owner finds it.
 *
 * Reference: nfsdcld(8), statd(8) "NSM OPERATION IN DETAIL".
 */

import { join } from 'node:path';
import { HoldfastError } from '../../lib/error.ts';
import { lchown, mkdir, readdir, readFile, rename, rm } from '../files.ts';
import { trustedPath, withPinned } from '../host/trusted-path.ts';

export function nfsMemory(directory: string) {
  return {
    /** The NFSv4 clients that may reclaim their files and locks. */
    clients: join(directory, 'nfsdcld'),
    /** The NFSv3 clients that hold locks on this server. */
    monitored: join(directory, 'statd'),
    /** The NFSv3 clients of earlier servers. They stay until a whole grace period has passed. */
    former: join(directory, 'former'),
  };
}

/** rpc.statd runs as the owner of its folder. The number of that user differs between nodes. */
type Account = { readonly uid: number; readonly gid: number };

/**
 * Makes the missing folders, and turns the NFSv3 clients of the last server into former clients.
 *
 * @throws HoldfastError PATH_NOT_TRUSTED, NFS_SERVER_FAILED
 */
export async function inheritNfsMemory(directory: string, { uid, gid }: Account): Promise<void> {
  const { clients, monitored, former } = nfsMemory(directory);
  const records = join(monitored, 'sm');
  const folders = await Promise.all([clients, former, records].map(trustedPath));
  await attempt(directory, async () => {
    await mkdir(directory, { recursive: true, mode: 0o755 });
    for (const folder of folders) await mkdir(folder, { recursive: true, mode: 0o700 });
    for (const name of await readdir(records))
      await rename(join(records, name), join(former, name));
    for (const folder of [monitored, records]) await lchown(folder, uid, gid);
  });
}

/**
 * Reads each client's address from the sixth field of its record. The file's name may need DNS, and a power loss can
 * leave it with the ending `.new`.
 *
 * @throws HoldfastError NFS_SERVER_FAILED
 */
export function formerClients(directory: string): Promise<readonly string[]> {
  const { former } = nfsMemory(directory);
  return attempt(directory, async () => {
    const lines: string[] = [];
    for (const name of await readdir(former)) {
      lines.push(...(await readFile(join(former, name), 'utf8')).split('\n'));
    }
    return [...new Set(lines.flatMap((line) => line.split(' ')[5] ?? []))];
  });
}

/** A parent's owner may have replaced the folder by a link. @throws HoldfastError PATH_NOT_TRUSTED */
export async function forgetFormerClients(directory: string): Promise<void> {
  const { former } = nfsMemory(directory);
  await withPinned(await trustedPath(former), async (folder) => {
    for (const name of await readdir(folder)) await rm(join(folder, name));
  });
}

function attempt<T>(directory: string, work: () => Promise<T>): Promise<T> {
  return work().catch((cause: unknown) => {
    throw new HoldfastError('NFS_SERVER_FAILED', { directory, reason: String(cause) }, { cause });
  });
}
