/**
 * The folder in which an NFS server remembers its clients. It lies on a shared disk, so the next owner finds it.
 *
 * The account of rpc.statd owns a part of it, and an application may own the directory above it. So each folder is
 * pinned, and an entry that is not a record is left alone.
 *
 * Reference: nfsdcld(8), statd(8) "NSM OPERATION IN DETAIL".
 */

import type { Dirent } from 'node:fs';
import { join } from 'node:path';
import { HoldfastError } from '../../lib/error.ts';
import { lchown, lstat, readdir, rename, rm } from '../files.ts';
import { ignoring } from '../host/path-walk.ts';
import { type Pinned, pin, pinDirectory, readPinned } from '../host/trusted-path.ts';

/** A record has one line of about 100 bytes for each address of its client. */
const MOST_RECORD_BYTES = 16_384;
/** A power loss may leave a record empty. */
const RECORD = /^([\da-f]{8} ){4}|^\0*$/;
/** The errors that the owner of a folder can cause by replacing an entry. They must not stop the server. */
const SWAPPED = ['PATH_NOT_TRUSTED', 'ENOENT', 'EISDIR', 'ENOTDIR', 'ENOTEMPTY'];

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
  const closed = { createMode: 0o700 };
  await attempt(directory, async () => {
    await using _top = await pinDirectory(directory, { createMode: 0o755 });
    await using tracker = await pinDirectory(clients, closed);
    await removeEntries(
      tracker,
      (entry) => entry.name.startsWith('main.sqlite') && !entry.isFile() && !entry.isDirectory(),
    );
    await using inherited = await pinDirectory(former, closed);
    await using home = await pinDirectory(monitored, closed);
    await removeEntries(home, (entry) => entry.name === 'sm' && !entry.isDirectory());
    await using records = await pinDirectory(join(monitored, 'sm'), closed);
    for (const { name } of await recordsIn(records)) {
      const moving = rename(`${records.handle}/${name}`, `${inherited.handle}/${name}`);
      await moving.catch(ignoring(...SWAPPED));
    }
    for (const { handle } of [home, records]) await lchown(handle, uid, gid);
  });
}

/**
 * Reads each client's address from the sixth field of its record. The file's name may need DNS, and a power loss can
 * leave it with the ending `.new`.
 *
 * @throws HoldfastError PATH_NOT_TRUSTED, NFS_SERVER_FAILED
 */
export function formerClients(directory: string): Promise<readonly string[]> {
  const { former } = nfsMemory(directory);
  return attempt(directory, async () => {
    await using folder = await pinDirectory(former);
    const lines = (await recordsIn(folder)).flatMap(({ text }) => text.split('\n'));
    return [...new Set(lines.flatMap((line) => line.split(' ')[5] ?? []))];
  });
}

/** A parent's owner may have replaced the folder by a link. @throws HoldfastError PATH_NOT_TRUSTED */
export async function forgetFormerClients(directory: string): Promise<void> {
  const { former } = nfsMemory(directory);
  await using folder = await pinDirectory(former);
  for (const { name } of await recordsIn(folder)) await rm(`${folder.handle}/${name}`);
}

async function recordsIn(folder: Pinned) {
  const records: { readonly name: string; readonly text: string }[] = [];
  for (const entry of await readdir(folder.handle, { withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const text = await readEntry(folder, entry.name).catch(ignoring(...SWAPPED, 'EAGAIN'));
    if (text !== null && RECORD.test(text)) records.push({ name: entry.name, text });
  }
  return records;
}

/** Null if another folder has taken this one's name, because its files say nothing about those of this one. */
async function readEntry({ handle, path }: Pinned, name: string): Promise<string | null> {
  await using file = await pin(join(path, name));
  const { dev, ino } = await lstat(`${handle}/${name}`);
  const isSame = dev === file.facts.dev && ino === file.facts.ino;
  return isSame ? await readPinned(file, MOST_RECORD_BYTES) : null;
}

/** For a link or a pipe in a place that a helper of the server opens as root. */
async function removeEntries(
  { handle }: Pinned,
  isWrong: (entry: Dirent) => boolean,
): Promise<void> {
  const entries = await readdir(handle, { withFileTypes: true });
  for (const { name } of entries.filter(isWrong)) await rm(`${handle}/${name}`);
}

function attempt<T>(directory: string, work: () => Promise<T>): Promise<T> {
  return work().catch((cause: unknown) => {
    if (cause instanceof HoldfastError) throw cause;
    throw new HoldfastError('NFS_SERVER_FAILED', { directory, reason: String(cause) }, { cause });
  });
}
