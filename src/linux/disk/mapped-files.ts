/**
 * Finds the processes that map a file of a device.
 *
 * This process never reads `/proc/PID/maps` itself. A user can make that list gigabytes long at no cost, the kernel
 * keeps a whole line of it in memory for each reader, and a FUSE server can keep a reader waiting. So `grep` reads one
 * list after the other, and is ended after a second.
 */
import { HoldfastError } from '../../lib/error.ts';
import { namesIn } from '../kernel-files.ts';
import { isKernelThread, processStat, statusOf } from '../process/process.ts';
import { run } from '../process/run.ts';
import { Slices } from '../process/slices.ts';

const TURN_S = 1;
/** Of timeout(1). */
const TIMED_OUT = 124;
/** Their paths fit into the arguments of one program. */
const MOST_PIDS = 20_000;

export type Turn = {
  readonly found: readonly number[];
  /** The time has not been enough for these. A list that has taken a whole turn is given up, and not among them. */
  readonly unread: readonly number[];
};

/** Each turn goes on where the last one has ended. So no user can keep the processes of another one from being read. */
export class MappedFiles {
  #turns = 0;
  /** By uid: the last turn that ended in one of its lists. */
  readonly #delayedIn = new Map<number, number>();
  /** By pid: the last turn that has tried its list in vain. */
  readonly #triedIn = new Map<number, number>();

  /** @param numbers of the devices, such as `8:16` */
  async search(candidates: readonly number[], numbers: Iterable<string>): Promise<Turn> {
    const turn = ++this.#turns;
    const queue = await this.#inOrder(candidates);
    const pids = queue.slice(0, MOST_PIDS);
    const { counts, isComplete } = await countMappings(pids, numbers);
    const readCount = isComplete ? pids.length : pids.findLastIndex((pid) => counts.has(pid)) + 1;
    const found = pids.filter((pid) => counts.get(pid) === 1);
    const slow = isComplete ? undefined : pids[readCount];
    if (slow !== undefined) this.#delayedIn.set(statusOf(slow, 'Uid'), turn);
    const triedCount = Math.max(readCount, 1);
    for (const pid of pids.slice(0, triedCount)) this.#triedIn.set(pid, turn);
    for (const pid of found) this.#triedIn.delete(pid);
    return { found, unread: queue.slice(triedCount) };
  }

  async #inOrder(pids: readonly number[]): Promise<readonly number[]> {
    const slices = new Slices();
    const ranked: { pid: number; delayed: number; tried: number }[] = [];
    for (const pid of pids) {
      await slices.next();
      if (!hasReadableMemory(pid)) continue;
      const delayed = this.#delayedIn.size === 0 ? 0 : this.#delayedIn.get(statusOf(pid, 'Uid'));
      ranked.push({ pid, delayed: delayed ?? 0, tried: this.#triedIn.get(pid) ?? 0 });
    }
    return ranked.sort((a, b) => a.delayed - b.delayed || a.tried - b.tried).map(({ pid }) => pid);
  }
}

/** By pid, 1 or 0 for each list that was read. */
async function countMappings(pids: readonly number[], numbers: Iterable<string>) {
  const counts = new Map<number, number>();
  if (pids.length === 0) return { counts, isComplete: true };
  // Addresses, rights, offset and device. The kernel escapes each line feed in the path that follows.
  const line = `^[^ ]+ [^ ]+ [^ ]+ (${[...numbers].map(inHexadecimal).join('|')}) `;
  const grep = ['grep', '-aEHcs', '--max-count=1', '--line-buffered', line];
  const argv = ['timeout', `${TURN_S}`, ...grep, ...pids.map((pid) => `/proc/${pid}/maps`)];
  const { status, stdout } = await run(argv, { timeoutMs: 2_000 * TURN_S, directory: '/' }).catch(
    (error: unknown) => {
      // A machine that cannot start a program now must still end the holders that have files open.
      if (error instanceof HoldfastError) return { status: TIMED_OUT, stdout: '' };
      throw error;
    },
  );
  for (const [, pid, count] of stdout.matchAll(/^\/proc\/(\d+)\/maps:(\d)$/gm))
    counts.set(Number(pid), Number(count));
  return { counts, isComplete: status !== TIMED_OUT };
}

/**
 * Reading `maps` or `cmdline` locks the memory of the process. A process that waits for a disk may hold that lock
 * forever. The threads of the kernel have no memory of their own.
 */
export function hasReadableMemory(pid: number): boolean {
  const threads = isKernelThread(pid) ? [] : namesIn(`/proc/${pid}/task`);
  return threads.length > 0 && threads.every((each) => processStat(Number(each))?.state !== 'D');
}

/** As `maps` writes a device number: `7:0` is `07:00` there. */
export function inHexadecimal(number: string): string {
  return number
    .split(':')
    .map((part) => Number(part).toString(16).padStart(2, '0'))
    .join(':');
}
