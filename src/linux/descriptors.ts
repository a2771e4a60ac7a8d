/**
 * Opens and closes descriptors on another thread. An open of a disk waits for its error handling. The last close of a
 * disk or a detached mount waits for pending writes. On a fenced disk that takes a second or more.
 */
import { close, open } from 'node:fs';
import { promisify } from 'node:util';
import { inShare } from './thread-pool.ts';

/** Each call with this descriptor fails with EBADF. */
export const NO_DESCRIPTOR = -1;

/** @throws Error of open(2) */
export function openInThreadPool(path: string, flags: number, mode?: number): Promise<number> {
  return inShare('storage', () => promisify(open)(path, flags, mode));
}

/** Resolves when it is closed; the kernel has let go of it also where it reports an error. */
export function closeInThreadPool(fd: number): Promise<void> {
  return inShare('storage', () => promisify(close)(fd)).catch(() => undefined);
}
