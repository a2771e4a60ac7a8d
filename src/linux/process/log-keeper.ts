/**
 * Bounds the logs of all programs on this node. It looks at the files and knows no resource. So it works in every
 * mode, during a start or a stop, and for a program that an earlier daemon has left.
 *
 * A look at each file is too expensive to repeat often with hundreds of groups. But a program that prints fast uses
 * up free space, and one call shows that. So the keeper watches the free space, and looks at the files when it drops.
 */

import { join } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { readdir, rm, stat, statfs } from '../files.ts';
import { usedBytesOf } from './log-files.ts';
import { ProgramLog } from './program-log.ts';

const MIB = 1024 * 1024;
const MOST_BYTES = 64 * MIB;
/** The limit on a full disk. A rotation cannot make a file much shorter. */
const LEAST_BYTES = 128 * 1024;

const WATCH_EVERY_MS: Millis = 250;
/** Finds the slow writers, and those whose output a file system compresses. */
const LOOK_EVERY_MS: Millis = 30_000;
/** A log that is full again this soon keeps less, because the copies would compete with the Raft log for the disk. */
const FLOOD = { withinMs: 10_000, keptBytes: 4 * MIB };

const SWEEP_EVERY_MS: Millis = 3_600_000;
/** An operator may want to read why a deleted group failed. */
const KEPT_MS: Millis = 24 * 3_600_000;

type Options = {
  readonly clock: Clock;
  /** Has a folder for each group. */
  readonly directory: string;
  /** False for the folder of a deleted group. */
  readonly isWanted: (folder: string) => boolean;
};

export class LogKeeper {
  readonly #options: Options;
  readonly #rotatedMs = new WeakMap<ProgramLog, Millis>();
  #timers: readonly NodeJS.Timeout[] = [];
  #isWatching = false;
  /** The last look at the files, and the most free space since then. */
  #last: { readonly atMs: Millis; freeBytes: number } | null = null;

  constructor(options: Options) {
    this.#options = options;
  }

  start(): void {
    this.#timers = [
      setInterval(() => void this.#watch(), WATCH_EVERY_MS).unref(),
      setInterval(() => void this.#removeUnwanted(), SWEEP_EVERY_MS).unref(),
    ];
  }

  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  /** For a disk that is almost full: a log that is large beside the free space keeps only its end. Never rejects. */
  async freeUpSpace(freeBytes: number): Promise<void> {
    const mostBytes = shareOf(freeBytes);
    await this.#forEachLog(async (log) => {
      if ((await usedBytesOf(log.path)) > mostBytes) await log.rotate(0);
      await log.dropOlder(mostBytes);
    });
  }

  async #watch(): Promise<void> {
    if (this.#isWatching) return;
    this.#isWatching = true;
    try {
      await this.#boundIfDue();
    } catch {
      // The directory is gone or its disk has failed, which the Raft log reports.
    } finally {
      this.#isWatching = false;
    }
  }

  async #boundIfDue(): Promise<void> {
    const { clock } = this.#options;
    const freeBytes = await this.#freeBytes();
    const mostBytes = Math.min(MOST_BYTES, shareOf(freeBytes));
    const last = this.#last;
    if (last !== null && clock.now() - last.atMs < LOOK_EVERY_MS) {
      last.freeBytes = Math.max(last.freeBytes, freeBytes);
      if (last.freeBytes - freeBytes < Math.max(MIB, mostBytes / 4)) return;
    }
    const look = { atMs: clock.now(), freeBytes };
    this.#last = look;
    await this.#forEachLog(async (log) => {
      if ((await usedBytesOf(log.path)) <= mostBytes) return;
      await this.#rotate(log, mostBytes);
      // The space that the rotation has freed must not hide what the program goes on printing.
      look.freeBytes = await this.#freeBytes();
      if ((await usedBytesOf(log.path)) > mostBytes) this.#last = null;
    });
  }

  async #rotate(log: ProgramLog, mostBytes: number): Promise<void> {
    const { clock } = this.#options;
    const rotatedMs = this.#rotatedMs.get(log);
    const floods = rotatedMs !== undefined && clock.now() - rotatedMs < FLOOD.withinMs;
    await log.rotate(floods ? Math.min(FLOOD.keptBytes, mostBytes) : mostBytes);
    this.#rotatedMs.set(log, clock.now());
  }

  async #freeBytes(): Promise<number> {
    const { bavail, bsize } = await statfs(this.#options.directory);
    return bavail * bsize;
  }

  /** One after the other, so a dead disk blocks one thread. After an error, the next look tries again. */
  async #forEachLog(work: (log: ProgramLog) => Promise<void>): Promise<void> {
    for (const folder of await pathsIn(this.#options.directory))
      for (const path of await pathsIn(folder))
        if (path.endsWith('.log')) await work(ProgramLog.at(path)).catch(() => {});
  }

  /** Removes the folders of deleted groups after a day without output. */
  async #removeUnwanted(): Promise<void> {
    const { directory, isWanted } = this.#options;
    const remove = async (folder: string): Promise<void> => {
      const paths = await pathsIn(folder);
      const files = await Promise.all(paths.map((path) => stat(path)));
      if (files.some(({ mtimeMs }) => Date.now() - mtimeMs <= KEPT_MS)) return;
      await rm(folder, { recursive: true });
      for (const path of paths) ProgramLog.forget(path);
    };
    const names = await readdir(directory).catch(() => []);
    // After an error, the next sweep tries again.
    for (const name of names.filter((candidate) => !isWanted(candidate)))
      await remove(join(directory, name)).catch(() => {});
  }
}

/** The most that one file may take of this free space. */
function shareOf(freeBytes: number): number {
  return Math.max(LEAST_BYTES, Math.floor(freeBytes / 4));
}

async function pathsIn(directory: string): Promise<readonly string[]> {
  const names = await readdir(directory).catch(() => []);
  return names.map((name) => join(directory, name));
}
