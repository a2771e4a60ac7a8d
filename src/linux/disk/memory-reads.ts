/** Reads the mappings and the arguments of processes. These files of /proc can wait for a disk or for a user. */
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../clock.ts';
import { withDeadline } from '../deadline.ts';
import { readFile } from '../files.ts';
import { isKernelThread, processStat } from '../process/process.ts';
import { namesIn } from './kernel-files.ts';

/** A FUSE server can keep the memory of a process locked. */
const MEMORY_LIMIT_MS: Millis = 500;

/** The reads of one scan. They queue for a few threads, so the scan gives up only when none of them ends any more. */
export class MemoryReads {
  readonly #givenUp = Promise.withResolvers<string>();
  #onProgress = () => {};

  /** Empty if the scan has given up. */
  read(pid: number, name: 'maps' | 'cmdline'): Promise<string> {
    const reading = memoryText(pid, name).finally(() => this.#onProgress());
    return Promise.race([reading, this.#givenUp.promise]);
  }

  /** `readers` waits for nothing but these reads. */
  async finish<T>(readers: Promise<T>): Promise<T> {
    await withDeadline<unknown>({
      clock: monotonicClock,
      timeoutMs: MEMORY_LIMIT_MS,
      forgivesStall: true,
      work: (_signal, renew) => {
        this.#onProgress = () => renew(MEMORY_LIMIT_MS);
        return readers;
      },
      late: () => this.#givenUp.resolve(''),
    });
    return await readers;
  }
}

/**
 * Reading these files locks the memory of the process. A process that waits for a disk may hold that lock forever, so
 * this scan skips it. It skips the kernel's threads too: they are many, and their files are empty.
 */
export async function memoryText(pid: number, name: 'maps' | 'cmdline'): Promise<string> {
  if (isKernelThread(pid)) return '';
  const threads = namesIn(`/proc/${pid}/task`);
  if (threads.some((thread) => processStat(Number(thread))?.state === 'D')) return '';
  return await readFile(`/proc/${pid}/${name}`, 'utf8').catch(() => '');
}
