/**
 * The errors that the kernel has met in a mounted ext3 or ext4.
 *
 * Linux 6.12 to 6.14, and late updates of older series, stop writing after an error and still show "rw". Only an
 * attempt to write tells. So each new error is followed by one attempt. The caller never waits for it, because a slow
 * or frozen file system is not broken.
 *
 * Reference: Linux Documentation/admin-guide/ext4.rst, "errors=remount-ro".
 */
import { constants } from 'node:fs';
import { basename } from 'node:path';
import { type FileHandle, open } from '../files.ts';
import { linkOf, textOf } from '../kernel-files.ts';
import type { Mount } from '../mounts.ts';

/** linux/fcntl.h: a file without a name, in a directory that is given instead. */
const O_TMPFILE = 0o20_000_000 | constants.O_DIRECTORY;

/** The superblock keeps this count across mounts, until e2fsck clears it. 0 for other file systems. */
export function extErrorCount(mount: Pick<Mount, 'type' | 'device'>): number {
  return Number(countOf('errors', mount));
}

/** A text that changes with each line that the file system logs, or would log without a rate limit. Null: unknown. */
export function extLogCounts(mount: Pick<Mount, 'type' | 'device'>): string | null {
  const counts = ['errors', 'warning', 'msg'].map((kind) => countOf(kind, mount));
  return counts.includes('') ? null : counts.join();
}

function countOf(kind: string, { type, device }: Pick<Mount, 'type' | 'device'>): string {
  if (type !== 'ext4' && type !== 'ext3') return '';
  // Empty also if the device is gone, or a container has no sysfs. The disk's monitor notices the former.
  const name = basename(linkOf(`/sys/dev/block/${device}`));
  return textOf(`/sys/fs/ext4/${name}/${kind}_count`);
}

/** The application owns the directory, and a link under a known name would lead root to any file of the machine. */
export function openNameless(directory: string): Promise<FileHandle> {
  return open(directory, O_TMPFILE | constants.O_RDWR, 0o600);
}

/** Finds out whether one mount refuses all writes. */
export class WriteRefusal {
  readonly #open: (directory: string) => Promise<Pick<FileHandle, 'close'>>;
  /** The error count at the last attempt that has succeeded. */
  #writableAt = 0;
  #state: 'idle' | 'trying' | 'refused' = 'idle';

  constructor(open: (directory: string) => Promise<Pick<FileHandle, 'close'>> = openNameless) {
    this.#open = open;
  }

  /** Answers from earlier attempts, and begins one if `errors` has changed since the last success. */
  isProven(directory: string, errors: number): boolean {
    if (this.#state === 'idle' && errors !== this.#writableAt) void this.#try(directory, errors);
    return this.#state === 'refused';
  }

  async #try(directory: string, errors: number): Promise<void> {
    this.#state = 'trying';
    try {
      await (await this.#open(directory)).close();
      this.#writableAt = errors;
      this.#state = 'idle';
    } catch (error) {
      // Any other error, as of a full disk, proves nothing.
      const { code } = error as NodeJS.ErrnoException;
      this.#state = code === 'EROFS' || code === 'EIO' ? 'refused' : 'idle';
    }
  }
}
