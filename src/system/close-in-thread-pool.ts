/**
 * Closes a descriptor on another thread. The last close of a disk or a detached mount waits for pending writes. On a
 * fenced disk that takes a second or more, and heartbeats must not wait.
 */
import { close } from 'node:fs';

/** Resolves when it is closed; the kernel has let go of it also where it reports an error. */
export function closeInThreadPool(fd: number): Promise<void> {
  return new Promise((resolve) => {
    close(fd, () => resolve());
  });
}
