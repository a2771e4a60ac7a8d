/**
 * Closes a descriptor on another thread. The last one that holds a file system which is off the tree already, or
 * a disk, makes the kernel write what is left and wait for it: on a fenced disk that is a second and more, and
 * the heartbeats must not wait too.
 */
import { close } from 'node:fs';

/** Resolves when it is closed; the kernel has let go of it also where it reports an error. */
export function closeInThreadPool(fd: number): Promise<void> {
  return new Promise((resolve) => {
    close(fd, () => resolve());
  });
}
