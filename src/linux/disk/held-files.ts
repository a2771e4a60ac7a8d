/**
 * Identifies the file behind a link in /proc, such as `fd/3` or `cwd`, without asking its file system.
 *
 * The text of such a link is only a claim, because a user can give a file any path in a mount namespace of their own.
 * An ordinary stat(2) waits for a FUSE server or a dead file server. So this file uses mount IDs, and what the kernel
 * has in memory. A process can swap a descriptor at any time, so two questions about one file need `holdLink`.
 *
 * Reference: proc(5) `fdinfo`; open(2) O_PATH; statx(2).
 */
import { closeSync, constants, openSync } from 'node:fs';
import { constants as os } from 'node:os';
import { quietly, textOf } from '../kernel-files.ts';
import { callInThreadPool, cLibrary } from '../native.ts';

export const O_PATH = 0o10_000_000;

/** Each number is NaN if the descriptor was closed meanwhile. */
export type DescriptorInfo = {
  readonly mountId: number;
  /** In decimal, because it may have 64 bits. */
  readonly inode: string;
  /** Of open(2). */
  readonly flags: number;
};

export function descriptorInfo(pid: number | 'self', fd: number | string): DescriptorInfo {
  const text = textOf(`/proc/${pid}/fdinfo/${fd}`);
  return {
    mountId: Number(/\nmnt_id:\s*(\d+)/.exec(text)?.[1]),
    inode: /\nino:\s*(\d+)/.exec(text)?.[1] ?? '',
    flags: Number.parseInt(/\nflags:\s*(\d+)/.exec(text)?.[1] ?? '', 8),
  };
}

export type OpenDescriptor = Disposable & { readonly fd: number };

/** Holds the file behind a link of /proc, and does not open the file itself. Null if it is gone. */
export function holdLink(link: string, flags = 0): OpenDescriptor | null {
  return openKernelFile(link, O_PATH | flags);
}

/** Null if it is gone. */
export function openKernelFile(path: string, flags = constants.O_RDONLY): OpenDescriptor | null {
  return owned(quietly(() => openSync(path, flags), -1));
}

/** Null for the result of a call that has failed. */
export function owned(fd: number): OpenDescriptor | null {
  return fd < 0 ? null : { fd, [Symbol.dispose]: () => closeSync(fd) };
}

/** NaN if the file is gone. */
export function mountIdBehind(link: string): number {
  using file = holdLink(link);
  return file === null ? Number.NaN : descriptorInfo('self', file.fd).mountId;
}

export type CachedStat = {
  /** `major:minor` of the file system. Null if it answers with an I/O error, as XFS does after a shutdown. */
  readonly device: string | null;
  /** As `Stats.rdev`; null unless the file is a block device. */
  readonly blockDevice: number | null;
};

/** AT_STATX_DONT_SYNC and AT_NO_AUTOMOUNT. */
const FROM_MEMORY = 0x4000 | 0x800;
const AT_FDCWD = -100;
/** With this mask, even a FUSE mount that refuses root tells its device. */
const NO_FIELDS = 0;
/** The size of `struct statx`, and offsets in it. A minor number follows its major number. */
const STATX = { bytes: 256, mode: 28, rdev: 128, dev: 136 };

/** Null if the file is gone. A cluster file system may still wait for a lock, so the call takes a thread. */
export async function cachedStat(link: string): Promise<CachedStat | null> {
  const facts = Buffer.alloc(STATX.bytes);
  const values = [AT_FDCWD, link, FROM_MEMORY, NO_FIELDS, facts] as const;
  const answer = await callInThreadPool('storage', cLibrary().statx, ...values);
  if (answer === -os.errno.EIO) return { device: null, blockDevice: null };
  return answer < 0 ? null : statIn(facts);
}

/** As `cachedStat`, for a file that most likely lies in /dev. */
export function cachedStatNow(link: string): CachedStat | null {
  const facts = Buffer.alloc(STATX.bytes);
  return cLibrary().statx(AT_FDCWD, link, FROM_MEMORY, NO_FIELDS, facts) < 0 ? null : statIn(facts);
}

function statIn(facts: Buffer): CachedStat {
  const isBlockDevice = (facts.readUInt16LE(STATX.mode) & constants.S_IFMT) === constants.S_IFBLK;
  const major = facts.readUInt32LE(STATX.rdev);
  const minor = facts.readUInt32LE(STATX.rdev + 4);
  return {
    device: `${facts.readUInt32LE(STATX.dev)}:${facts.readUInt32LE(STATX.dev + 4)}`,
    // As makedev(3).
    blockDevice: isBlockDevice ? (minor >> 8) * 2 ** 20 + major * 2 ** 8 + (minor & 0xff) : null,
  };
}
