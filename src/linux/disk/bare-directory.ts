/**
 * Locks the directory below a mount point with the immutable flag. Then nobody can make, rename or remove an entry in
 * it, not even root, but a mount on it works as before. The flag lies on the disk, so it also holds after a reboot.
 *
 * The directory is always reached through a private copy of its parent's mount, which has none of the mounts on it.
 * So this works while a file system covers the directory, and the flag can never land on that file system.
 *
 * A tree of empty directories is locked as a whole. Of a tree with files, only the top is locked: after a typing error
 * in a definition, such as /var, these may be the files of the running machine.
 *
 * Reference: ioctl_iflags(2), open_tree(2).
 */
import { basename, dirname } from 'node:path';
import { getSystemErrorName } from 'node:util';
import { closeInThreadPool } from '../descriptors.ts';
import { constants, type FileHandle, open, opendir } from '../files.ts';
import { handleOf } from '../host/path-walk.ts';
import { pinDirectory, requireSamePlace } from '../host/trusted-path.ts';
import { callInThreadPool, cLibrary } from '../native.ts';

/** The same on x86-64 and arm64. */
const SYS_OPEN_TREE = 428;
const FS_IOC_GETFLAGS = 0x8008_6601;
const FS_IOC_SETFLAGS = 0x4008_6602;
const FS_IMMUTABLE_FL = 0x10;
/** OPEN_TREE_CLONE, OPEN_TREE_CLOEXEC and AT_EMPTY_PATH. */
const PRIVATE_COPY = 0x1 | 0x8_0000 | 0x1000;
/** A larger tree counts as one with files. */
const MOST_DIRECTORIES = 100;

export type BareContent = 'no-files' | 'files';

/**
 * Sets or clears the flag. `place` has no links. With `unless: 'files'`, a tree with files stays as it is.
 *
 * @throws HoldfastError PATH_NOT_TRUSTED; the errors of the system calls, such as ENOTTY where there is no such flag
 */
export async function setLocked(
  place: string,
  isLocked: boolean,
  { unless }: { readonly unless?: 'files' } = {},
): Promise<BareContent> {
  await using held = new AsyncDisposableStack();
  const parent = held.use(await pinDirectory(dirname(place)));
  requireSamePlace(parent, dirname(place));
  const { openTree } = cLibrary();
  const copy = await callInThreadPool(
    'storage',
    openTree,
    SYS_OPEN_TREE,
    parent.fd,
    '',
    PRIVATE_COPY,
  );
  held.adopt(succeeded(copy, 'open_tree'), closeInThreadPool);
  const top = held.use(await enter(copy, basename(place)));
  const tree = await emptyTree(top, held);
  if (tree === null && unless === 'files') return 'files';
  for (const directory of tree ?? [top]) await setFlag(directory, isLocked);
  return tree === null ? 'files' : 'no-files';
}

function enter(fd: number, name: string): Promise<FileHandle> {
  const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW } = constants;
  return open(`${handleOf({ fd })}/${name}`, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
}

/** Its directories, which stay open in `held`. Null: it has something else, too. */
async function emptyTree(top: FileHandle, held: AsyncDisposableStack) {
  const tree = [top];
  for (const { fd } of tree) {
    const entries = held.adopt(await opendir(`${handleOf({ fd })}/.`), (list) => list.close());
    for (let entry = await entries.read(); entry !== null; entry = await entries.read()) {
      if (!entry.isDirectory() || tree.length === MOST_DIRECTORIES) return null;
      // Its owner may have replaced it meanwhile, which must not keep the top from being locked.
      const below = await enter(fd, entry.name).catch(() => null);
      if (below === null) return null;
      tree.push(held.use(below));
    }
  }
  return tree;
}

async function setFlag({ fd }: FileHandle, isSet: boolean): Promise<void> {
  const flags = Buffer.alloc(8);
  const ask = async (request: number) =>
    succeeded(await callInThreadPool('storage', cLibrary().ioctl, fd, request, flags), 'chattr');
  await ask(FS_IOC_GETFLAGS);
  const before = flags.readInt32LE();
  if (((before & FS_IMMUTABLE_FL) !== 0) === isSet) return;
  flags.writeInt32LE(before ^ FS_IMMUTABLE_FL);
  await ask(FS_IOC_SETFLAGS);
}

/** Throws as the calls of `node:fs` do. */
function succeeded(result: number, call: string): number {
  if (result >= 0) return result;
  const code = getSystemErrorName(result);
  throw Object.assign(new Error(`${call}: ${code}`), { code });
}
