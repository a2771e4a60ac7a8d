/**
 * Finds the processes that map a file of a device.
 *
 * This process never reads `/proc/PID/maps` itself. A user can make that list gigabytes long at no cost, the kernel
 * keeps a whole line of it in memory for each reader, and a FUSE server can keep a reader waiting. So `grep` reads one
 * list after the other, and is ended after a second. That second counts from its first output, because a busy machine
 * may need longer just to start it.
 */
import { createInterface } from 'node:readline';
import { assertDefined } from '../../lib/assert.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../clock.ts';
import { withDeadline } from '../deadline.ts';
import { comeFirst, DAEMON_NICE } from '../host/scheduling.ts';
import { namesIn } from '../kernel-files.ts';
import { launch } from '../process/launch.ts';
import { isKernelThread, processStat, signalIfRunning, statusOf } from '../process/process.ts';
import { commandEnvironment } from '../process/run.ts';
import { Slices } from '../process/slices.ts';

const START_LIMIT_MS: Millis = 2_000;
const TURN_MS: Millis = 1_000;
/** `grep` reads this before the first list and after the last one, so its output shows how far it has come. */
const MARKER = '/dev/null';
/** Their paths fit into the arguments of one program. */
const MOST_PIDS = 20_000;

export type Turn = {
  readonly found: readonly number[];
  /** The time has not been enough for these. A list that has taken a whole turn is given up, and not among them. */
  readonly unread: readonly number[];
  /** The machine has not started `grep` in time. No list is given up then. */
  readonly isMissed: boolean;
};

/** Each turn goes on where the last one has ended. So no user can keep the processes of another one from being read. */
export class MappedFiles {
  #turns = 0;
  /** By uid: the last turn that ended in one of its lists. */
  readonly #delayedIn = new Map<number, number>();
  /** By pid: the last turn that has tried its list in vain. */
  readonly #triedIn = new Map<number, number>();

  /**
   * @param numbers of the devices, such as `8:16`
   * @param isUrgent `grep` gets the daemon's priority, so that the candidates cannot hold it up
   */
  async search(
    candidates: readonly number[],
    numbers: Iterable<string>,
    { isUrgent = false } = {},
  ): Promise<Turn> {
    const turn = ++this.#turns;
    const queue = await this.#inOrder(candidates);
    if (queue.length === 0) return { found: [], unread: [], isMissed: false };
    const pids = queue.slice(0, MOST_PIDS);
    const { counts, markers } = await countMappings(pids, numbers, isUrgent);
    if (markers === 0) return { found: [], unread: queue, isMissed: true };
    const isComplete = markers === 2;
    const readCount = isComplete ? pids.length : pids.findLastIndex((pid) => counts.has(pid)) + 1;
    const found = pids.filter((pid) => counts.get(pid) === 1);
    const slow = isComplete ? undefined : pids[readCount];
    if (slow !== undefined) this.#delayedIn.set(statusOf(slow, 'Uid'), turn);
    const triedCount = Math.max(readCount, 1);
    for (const pid of pids.slice(0, triedCount)) this.#triedIn.set(pid, turn);
    for (const pid of found) this.#triedIn.delete(pid);
    return { found, unread: queue.slice(triedCount), isMissed: false };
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

type Counts = {
  /** By pid, 1 or 0 for each list that was read. */
  readonly counts: ReadonlyMap<number, number>;
  /** How often `grep` has passed `MARKER`: once if it has begun, twice if it has read all lists. */
  readonly markers: number;
};

async function countMappings(
  pids: readonly number[],
  numbers: Iterable<string>,
  isUrgent: boolean,
): Promise<Counts> {
  // Addresses, rights, offset and device. The kernel escapes each line feed in the path that follows.
  const pattern = `^[^ ]+ [^ ]+ [^ ]+ (${[...numbers].map(inHexadecimal).join('|')}) `;
  const files = [MARKER, ...pids.map((pid) => `/proc/${pid}/maps`), MARKER];
  const argv = ['grep', '-aEHcs', '--max-count=1', '--line-buffered', pattern, ...files];
  const counts = new Map<number, number>();
  let markers = 0;
  const work = async (signal: AbortSignal, renew: (timeoutMs: Millis) => void) => {
    for await (const line of linesOf(argv, isUrgent, signal)) {
      const [, pid, count] = /^\/proc\/(\d+)\/maps:(\d)$/.exec(line) ?? [];
      if (pid !== undefined) counts.set(Number(pid), Number(count));
      else if (++markers === 1) renew(TURN_MS);
    }
  };
  const bound = { clock: monotonicClock, timeoutMs: START_LIMIT_MS, forgivesStall: true };
  await withDeadline({ ...bound, work, late: () => {} }).catch((error: unknown) => {
    // A machine that cannot start a program now must still end the holders that have files open.
    if (!(error instanceof HoldfastError)) throw error;
  });
  return { counts, markers };
}

/** The output of a program, until it ends or `signal` aborts. Nothing waits for the program to die. */
async function* linesOf(argv: readonly string[], isUrgent: boolean, signal: AbortSignal) {
  const how = { directory: '/', input: 'nothing', output: 'pipes', signal } as const;
  const child = await launch({ argv, environment: commandEnvironment(), ...how });
  try {
    if (isUrgent) comeFirst(DAEMON_NICE, child.mark.pid);
    yield* createInterface({ input: assertDefined(child.output, 'a pipe'), signal });
  } finally {
    signalIfRunning(child.mark, 'SIGKILL');
    child.output?.destroy();
    child.errors?.destroy();
    child.unref();
  }
}

/**
 * Reading `maps` or `cmdline` locks the memory of the process. A process that waits for a disk may hold that lock
 * forever. The threads of the kernel have no memory of their own.
 */
function hasReadableMemory(pid: number): boolean {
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
