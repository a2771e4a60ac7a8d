/**
 * Writes lines to a descriptor, in order and on one thread of the pool. A frozen file system or a full pipe holds only
 * that thread. Unlike pino's own destination, it never writes from the event loop, not even when the process ends.
 */
import { close, fsync, write } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Millis } from '../../lib/ids.ts';

const MAX_WAITING_BYTES = 1 << 20;
const FULL_PIPE_PAUSE_MS: Millis = 100;

export class LineWriter {
  readonly #fd: number;
  #waiting: Buffer[] = [];
  /** Includes the write that is in progress. */
  #waitingBytes = 0;
  #writing: Promise<void> | null = null;

  constructor(fd: number) {
    this.#fd = fd;
  }

  /** False: too much waits already, and the line is dropped. */
  write(line: string): boolean {
    const bytes = Buffer.from(line);
    const fits = this.#waitingBytes + bytes.length <= MAX_WAITING_BYTES;
    if (fits) {
      this.#waiting.push(bytes);
      this.#waitingBytes += bytes.length;
    }
    if (this.#waiting.length > 0) this.#writing ??= this.#writeAll();
    return fits;
  }

  /** Resolves when the lines are on the disk, or cannot be written. It has no deadline, and never rejects. */
  async flush(): Promise<void> {
    await this.#writing;
    await promisify(fsync)(this.#fd).catch(() => undefined); // a pipe or a terminal
  }

  /** Closes the descriptor after the waiting lines. */
  async end(): Promise<void> {
    await this.#writing;
    close(this.#fd, () => undefined);
  }

  async #writeAll(): Promise<void> {
    do {
      const bytes = Buffer.concat(this.#waiting.splice(0));
      const answer = await promisify(write)(this.#fd, bytes).catch(
        (error: NodeJS.ErrnoException) => error,
      );
      const written = answer instanceof Error ? 0 : answer.bytesWritten;
      this.#waitingBytes -= written;
      if (written < bytes.length) this.#waiting.unshift(bytes.subarray(written));
      if (!(answer instanceof Error)) continue;
      // The disk is full, or the reader is gone. The next line tries again.
      if (answer.code !== 'EAGAIN') break;
      await setTimeout(FULL_PIPE_PAUSE_MS);
    } while (this.#waiting.length > 0);
    this.#writing = null;
  }
}
