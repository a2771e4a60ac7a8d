/**
 * The reserve: a file that keeps space on the disk for the log. The store deletes it when the disk is full.
 *
 * If another program fills the disk, the node goes on writing for a while and warns its operator. When the
 * reserve is used up too, the log waits for free space.
 *
 * Only writing the reserve proves that there is free space, because `statfs` ignores quotas. The file holds
 * random bytes, because some file systems compress.
 */
import { randomBytes } from 'node:crypto';
import { open, rm, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { Millis } from '../../../lib/ids.ts';
import { monotonicClock } from '../../../linux/clock.ts';
import { KeyedMutex } from '../../../linux/keyed-mutex.ts';
import type { LogProblem } from '../../../raft/log-store.ts';
import { syncPath } from './open-database.ts';

export type LogReserveOptions = {
  readonly directory: string;
  /** Default: `RESERVE_BYTES`. */
  readonly bytes?: number | undefined;
  /** Called on each change. null, the initial state: the reserve exists, and the disk has free space. */
  readonly changed: (problem: LogProblem | null) => void;
  /** Deletes what matters less than the log. Called while the disk is almost full. Never rejects. */
  readonly freeUpSpace?: (freeBytes: number) => Promise<void>;
};

/**
 * LevelDB keeps up to twice 4 MiB in memory, and writes that into tables when it opens a log again. As much again
 * is some ten thousand entries: hours of a quiet cluster, and minutes of a busy one.
 */
export const RESERVE_BYTES = 16 * 1024 * 1024;
/** Used shares of the disk. A warning ends only a little below its limit. */
const USED = { filling: 0.8, low: 0.95, hysteresis: 0.02 };
export const RESERVE_FILE = 'RESERVE';
/** Synced one by one, so that a batch of the log never waits for more. */
const PIECE_BYTES = 1024 * 1024;
const LOOK_EVERY_MS: Millis = 1_000;
/** An attempt writes as much as the reserve has: with a quota in the way, or no inodes, that must not go on and on. */
const LONGEST_PAUSE_MS: Millis = 3_600_000;
/** While the log waits for free space, its node takes no part in the cluster, so disk wear matters less. */
const LONGEST_PAUSE_WHILE_FULL_MS: Millis = 60_000;

export class LogReserve {
  readonly #options: LogReserveOptions;
  readonly #bytes: number;
  readonly #path: string;
  readonly #stop = new AbortController();
  #isLaid = false;
  #reported: LogProblem | null = null;
  /** Doubles with each attempt that came to nothing. */
  #pauseMs: Millis = LOOK_EVERY_MS;
  #pausesUntilMs: Millis = 0;
  readonly #mutex = new KeyedMutex();

  constructor(options: LogReserveOptions) {
    this.#options = options;
    this.#bytes = options.bytes ?? RESERVE_BYTES;
    this.#path = join(options.directory, RESERVE_FILE);
  }

  /** Lays the reserve, now and whenever it is missing and there is free space for it, until `close`. */
  async tend(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      await this.#mutex.run(RESERVE_FILE, () => this.#look());
      await this.#pause().catch(() => undefined); // closed: the loop ends
    }
  }

  /**
   * After a write that found the disk full: does `work` in the space of the reserve, or waits until there is
   * free space. Repeats this while `work` finds the disk full.
   * @throws any other error of `work`; the reason of the abort when the reserve is closed meanwhile
   */
  async lend(work: () => Promise<void>): Promise<void> {
    await this.#mutex.run(RESERVE_FILE, async () => {
      for (;;) {
        try {
          await this.#freeUpSpace();
          await this.#release();
          await work();
          this.#pauseMs = LOOK_EVERY_MS;
          this.#report('DATA_DISK_LOW');
          return;
        } catch (error) {
          if (!isDiskFull(error)) throw error;
        }
        this.#report('DATA_DISK_FULL');
        this.#backOff();
        while (!this.#isLaid) {
          await this.#pause();
          await this.#freeUpSpace();
          await this.#lay();
        }
      }
    });
  }

  /** The file stays: the next start finds it. */
  close(): void {
    this.#stop.abort();
  }

  async #look(): Promise<void> {
    if (this.#reported === 'DATA_DISK_LOW') await this.#freeUpSpace();
    if (!this.#isLaid) await this.#lay();
    if (this.#isLaid) this.#pauseMs = LOOK_EVERY_MS;
    // Hysteresis: free space that varies around the limit causes only one warning.
    const wasLow = this.#reported === 'DATA_DISK_LOW';
    const { freeBytes, used } = await this.#space();
    const hasFreeSpace = this.#isLaid && freeBytes >= (wasLow ? 2 : 1) * this.#bytes;
    const isLow = !hasFreeSpace || used >= USED.low - (wasLow ? USED.hysteresis : 0);
    const isFilling = used >= USED.filling - (this.#reported === null ? 0 : USED.hysteresis);
    if (isLow) this.#report('DATA_DISK_LOW');
    else this.#report(isFilling ? 'DATA_DISK_FILLING' : null);
  }

  async #freeUpSpace(): Promise<void> {
    await this.#options.freeUpSpace?.((await this.#space()).freeBytes);
  }

  /** Writes the reserve, if as much space remains for other programs. */
  async #lay(): Promise<void> {
    const found = await stat(this.#path).catch(() => null);
    this.#isLaid = found?.size === this.#bytes;
    if (this.#isLaid || monotonicClock.now() < this.#pausesUntilMs) return;
    if ((await this.#space()).freeBytes < 2 * this.#bytes) return;
    try {
      await using file = await open(this.#path, 'w', 0o600);
      for (let at = 0; at < this.#bytes; at += PIECE_BYTES) {
        await file.writeFile(randomBytes(Math.min(PIECE_BYTES, this.#bytes - at)));
        await file.datasync();
      }
      this.#isLaid = true;
    } catch {
      // Another program took the space, or there is a quota.
      await this.#release().catch(() => undefined);
      this.#backOff();
    }
  }

  #backOff(): void {
    const isFull = this.#reported === 'DATA_DISK_FULL';
    const pauseMs = Math.min(
      this.#pauseMs,
      isFull ? LONGEST_PAUSE_WHILE_FULL_MS : LONGEST_PAUSE_MS,
    );
    this.#pausesUntilMs = monotonicClock.now() + pauseMs;
    this.#pauseMs = 2 * pauseMs;
  }

  async #release(): Promise<void> {
    this.#isLaid = false;
    await releaseReserve(this.#options.directory);
  }

  /** `used` is the share that df(1) shows. A disk that gives no answer has no free space. */
  async #space(): Promise<{ readonly freeBytes: number; readonly used: number }> {
    const found = await statfs(this.#options.directory).catch(() => null);
    if (found === null) return { freeBytes: 0, used: 1 };
    const { blocks, bfree, bavail, bsize } = found;
    return { freeBytes: bavail * bsize, used: (blocks - bfree) / (blocks - bfree + bavail) };
  }

  #report(problem: LogProblem | null): void {
    if (problem === this.#reported) return;
    this.#reported = problem;
    this.#options.changed(problem);
  }

  #pause(): Promise<void> {
    return monotonicClock.after(LOOK_EVERY_MS, this.#stop.signal);
  }
}

/** Synced, since some file systems give the space away only then. No reserve: nothing happens. */
export async function releaseReserve(directory: string): Promise<void> {
  await rm(join(directory, RESERVE_FILE), { force: true });
  await syncPath(directory);
}

/** LevelDB reports it only in the error message. */
export function isDiskFull(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const code = 'code' in error ? error.code : null;
  if (code === 'ENOSPC' || code === 'EDQUOT') return true;
  if (/No space left on device|Disk quota exceeded/.test(error.message)) return true;
  return isDiskFull(error.cause);
}
