/**
 * Reads the mappings and the arguments of processes. These files of /proc can wait for a disk or for a user, and a user
 * can make them gigabytes long at no cost. So they are read in small pieces, and only within a budget.
 */
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../clock.ts';
import { withDeadline } from '../deadline.ts';
import { open } from '../files.ts';
import { isKernelThread, processStat, statusOf } from '../process/process.ts';
import { namesIn } from './kernel-files.ts';

/** A FUSE server can keep the memory of a process locked. */
const MEMORY_LIMIT_MS: Millis = 500;
const PIECE_BYTES = 16_384;
/** Enough for an ordinary process. Only what follows counts against its user. */
const FREE_BYTES = 65_536;
/** For each user but root, in one scan. The kernel's default limit of mappings gives about half as much. */
const BUDGET_BYTES = 16 * 1_048_576;
/** A line of `maps` up to its device: addresses, rights, offset and device. The kernel escapes line feeds in a path. */
const MAPPING = /\n\S+ \S+ \S+ (\S+) /g;
const LONGEST_MAPPING_START = 80;

/** The reads of one scan. They queue for a few threads, so the scan gives up only when none of them ends any more. */
export class MemoryReads {
  readonly #givenUp = Promise.withResolvers<null>();
  #hasGivenUp = false;
  #onProgress = () => {};
  /** By uid. */
  readonly #spentBytes = new Map<number, number>();

  /** The beginning of its arguments. Empty if the scan has given up. */
  async commandLine(pid: number): Promise<string> {
    const first = async () => {
      for await (const piece of piecesOf(pid, 'cmdline')) return piece.toString();
      return '';
    };
    return (await this.#unlessGivenUp(first())) ?? '';
  }

  /** Whether it maps a file of these devices, such as `8:16`. Null: the budget is spent, or the scan has given up. */
  mapsFileOf(pid: number, numbers: Iterable<string>): Promise<boolean | null> {
    return this.#unlessGivenUp(this.#search(pid, new Set([...numbers].map(inHexadecimal))));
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
      late: () => {
        this.#hasGivenUp = true;
        this.#givenUp.resolve(null);
      },
    });
    return await readers;
  }

  #unlessGivenUp<T>(reading: Promise<T>): Promise<T | null> {
    return Promise.race([reading.finally(() => this.#onProgress()), this.#givenUp.promise]);
  }

  async #search(pid: number, devices: ReadonlySet<string>): Promise<boolean | null> {
    let [text, readBytes] = ['\n', 0];
    let uid: number | null = null;
    for await (const piece of piecesOf(pid, 'maps')) {
      text = text.slice(-LONGEST_MAPPING_START) + piece.toString('latin1');
      for (const [, device = ''] of text.matchAll(MAPPING)) if (devices.has(device)) return true;
      if (this.#hasGivenUp) return null;
      readBytes += piece.length;
      if (readBytes <= FREE_BYTES) continue;
      uid ??= statusOf(pid, 'Uid');
      const spentBytes = (this.#spentBytes.get(uid) ?? 0) + piece.length;
      this.#spentBytes.set(uid, spentBytes);
      if (uid !== 0 && spentBytes > BUDGET_BYTES) return null;
    }
    return false;
  }
}

/**
 * Reading these files locks the memory of the process. A process that waits for a disk may hold that lock forever, so
 * this scan skips it. It skips the kernel's threads too: they are many, and their files are empty.
 * Each piece overwrites the one before it. The pieces end early if the process does.
 */
async function* piecesOf(pid: number, name: 'maps' | 'cmdline'): AsyncGenerator<Buffer> {
  if (isKernelThread(pid)) return;
  const threads = namesIn(`/proc/${pid}/task`);
  if (threads.some((thread) => processStat(Number(thread))?.state === 'D')) return;
  await using file = await open(`/proc/${pid}/${name}`).catch(() => null);
  if (file === null) return;
  const buffer = Buffer.allocUnsafe(PIECE_BYTES);
  for (;;) {
    const { bytesRead } = await file.read(buffer).catch(() => ({ bytesRead: 0 }));
    if (bytesRead === 0) return;
    yield buffer.subarray(0, bytesRead);
  }
}

/** As `maps` writes a device number: `7:0` is `07:00` there. */
export function inHexadecimal(number: string): string {
  return number
    .split(':')
    .map((part) => Number(part).toString(16).padStart(2, '0'))
    .join(':');
}
