/**
 * Tells whether every write to a mounted file system has reached its disk.
 *
 * After a failed writeback the kernel keeps the page as if it were written. A process that starts later gets no error
 * from fsync. But syncfs reports the loss to each descriptor that was open at the time. So this class holds one from
 * the mount on. It keeps the mount busy: call `close` before `umount`.
 *
 * Reference: syncfs(2) (errors are reported since Linux 5.8), linux/Documentation/errseq.rst.
 */
import { openSync } from 'node:fs';
import { closeInThreadPool } from '../close-in-thread-pool.ts';
import { callInThreadPool, cLibrary } from '../native.ts';

export class MountWrites {
  readonly #fd: number;
  #asked: Promise<boolean> = Promise.resolve(true);
  #closed = false;
  /** Questions that are not answered yet. */
  #open = 0;

  /** @throws Error of open(2) when there is no such directory. */
  constructor(directory: string) {
    this.#fd = openSync(directory, 'r');
  }

  /**
   * Syncs. False, and false from then on, if a write was lost since the descriptor was opened.
   *
   * @throws HoldfastError NATIVE_CALLS_UNAVAILABLE
   */
  allArrived(): Promise<boolean> {
    // The kernel tells a descriptor only once.
    this.#open += 1;
    this.#asked = this.#asked
      .then(async (before) => (await sync(this.#fd)) && before)
      .finally(() => {
        this.#open -= 1;
      });
    return this.#asked;
  }

  /** Closes the descriptor. During a sync it returns at once, and closes when the sync ends. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    const close = (): Promise<void> => closeInThreadPool(this.#fd);
    if (this.#open === 0) await close();
    else void this.#asked.then(close, close);
  }
}

async function sync(fd: number): Promise<boolean> {
  return (await callInThreadPool(cLibrary().syncfs, fd)) === 0;
}
