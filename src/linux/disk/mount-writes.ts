/**
 * Tells whether every write to a mounted file system has reached its disk.
 *
 * After a failed writeback the kernel keeps the page as if it were written. A process that starts later gets no error
 * from fsync. But syncfs reports the loss to each descriptor that was open at the time. So this class holds one from
 * the mount on. It keeps the mount busy: call `close` before `umount`.
 *
 * Reference: syncfs(2) (errors are reported since Linux 5.8), linux/Documentation/errseq.rst.
 */
import { constants } from 'node:fs';
import { closeInThreadPool, NO_DESCRIPTOR, openInThreadPool } from '../descriptors.ts';
import { callInThreadPool, cLibrary } from '../native.ts';

export class MountWrites {
  /** Rejects with the error of open(2). A write that is lost before this moment is not noticed. */
  readonly opened: Promise<unknown>;
  readonly #fd: Promise<number>;
  #asked: Promise<boolean> = Promise.resolve(true);
  #closed = false;
  /** Questions that are not answered yet. */
  #open = 0;

  constructor(directory: string) {
    const opening = openInThreadPool(directory, constants.O_RDONLY | constants.O_DIRECTORY);
    this.opened = opening;
    this.#fd = opening.catch(() => NO_DESCRIPTOR);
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
      .then(async (before) => (await sync(await this.#fd)) && before)
      .finally(() => {
        this.#open -= 1;
      });
    return this.#asked;
  }

  /** Closes the descriptor. During a sync it returns at once, and closes when the sync ends. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    const close = (): Promise<void> => this.#fd.then(closeInThreadPool);
    if (this.#open === 0) await close();
    else void this.#asked.then(close, close);
  }
}

async function sync(fd: number): Promise<boolean> {
  return (await callInThreadPool('storage', cLibrary().syncfs, fd)) === 0;
}
