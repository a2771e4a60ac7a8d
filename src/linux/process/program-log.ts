/**
 * The log file of a resource's programs. Only this class reads and rotates it; `log-keeper.ts` decides when.
 *
 * The programs append to the file themselves, so that they outlive the daemon. Nothing can make them open another
 * file. A rotation therefore copies the beginning to `NAME.1`, and lets the kernel cut it out, which loses no write.
 * Only ext4 and XFS can do that. Elsewhere the file is truncated, and a write in that instant is lost.
 *
 * A *position* counts the bytes since the log began, so it stays valid across a rotation. `NAME.1` ends where `NAME`
 * begins, and `NAME.position` keeps that position for the next daemon.
 *
 * Reference: fallocate(2), FALLOC_FL_COLLAPSE_RANGE; logrotate(8), copytruncate.
 */

import { dirname } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { withDeadline } from '../deadline.ts';
import {
  appendFile,
  type FileHandle,
  mkdir,
  open,
  readFile,
  rename,
  rm,
  statfs,
  truncate,
  writeFile,
} from '../files.ts';
import { KeyedMutex } from '../keyed-mutex.ts';
import { SingleFlight } from '../single-flight.ts';
import {
  BLOCK_BYTES,
  bytesOf,
  collapse,
  copy,
  LOG_MODE,
  sizeOf,
  withoutHoles,
} from './log-files.ts';

/** Some programs end when they cannot print: on a full disk these would never start again. */
const LEAST_FREE_BYTES = 1024 * 1024;
/** A service matters more than its output, so a start does not wait longer for a frozen file system. */
const OPEN_LIMIT_MS: Millis = 2_000;

/** A rotation leaves at least this much in the file, so the last lines survive even on a full disk. */
const LEFT_BYTES = 16 * 1024;
/** A truncation saves at most this much of what was printed during the copy. */
const RESCUED_BYTES = 4 * 1024 * 1024;

/** Begins each line of `addRemark`. */
const REMARK = 'holdfast: monitor: ';
const TRUNCATED = 'holdfast: output may be missing here, because the log was truncated\n';
const OWN_LINES = new RegExp(`${REMARK}[^\\n]*\\n?|${TRUNCATED}`, 'g');

export type LogState = {
  /** Why the file cannot be written; null if it can. */
  readonly problem: string | null;
  /** The position of the next program's first byte. It is pending only while a slow rotation delays it. */
  readonly start: Promise<number>;
};

/** `start` is later than what was asked for if the output before it is gone. `end` is the end of the whole log. */
export type Excerpt = { readonly start: number; readonly bytes: Buffer; readonly end: number };

/** Positions: of the oldest byte that is left, of the first byte of `NAME`, and of its end. */
export type Extent = { readonly oldest: number; readonly base: number; readonly end: number };

const logs = new Map<string, ProgramLog>();
/** By path. A position means nothing while the file is being cut. */
const turns = new KeyedMutex();
const preparing = new SingleFlight<string | null>();
const remarking = new SingleFlight<void>();
const rotating = new SingleFlight<void>();

export class ProgramLog {
  readonly path: string;
  readonly #older: string;
  /** Null until the first look. */
  #base: number | null = null;
  /** The end at the last look. A file that ends earlier was truncated by someone else. */
  #end = 0;
  /** `NAME.1` has nothing that belongs before this position. */
  #floor = 0;
  /** A probe that fails repeats itself each second. */
  #lastRemark = '';

  private constructor(path: string) {
    this.path = path;
    this.#older = `${path}.1`;
  }

  /** All callers get the same object, because they must agree on the positions. */
  static at(path: string): ProgramLog {
    return logs.getOrInsertComputed(path, () => new ProgramLog(path));
  }

  /** For a log whose files were removed. */
  static forget(path: string): void {
    logs.delete(path);
  }

  /** Makes the file for the next program. Answers within `OPEN_LIMIT_MS`, and never rejects. */
  async prepare(clock: Clock): Promise<LogState> {
    // Where the start is unknown, nothing counts as this program's output.
    const start = this.#inTurn(async ({ end }) => end).catch(() => Number.MAX_SAFE_INTEGER);
    let problem: string | null = `${dirname(this.path)} does not answer`;
    const work = async (): Promise<void> => {
      problem = await preparing.ask(this.path, () => this.#touch().catch(String));
      await start;
    };
    await withDeadline({ clock, timeoutMs: OPEN_LIMIT_MS, work, late: () => undefined });
    return { problem, start };
  }

  /** Reads from the position that `choose` returns. A missing file is empty. */
  read(choose: (extent: Extent) => number, mostBytes: number): Promise<Excerpt> {
    return this.#inTurn(async (extent) => {
      const { oldest, base, end } = extent;
      const start = Math.min(Math.max(choose(extent), oldest), end);
      const stop = Math.min(start + mostBytes, end);
      const parts = await Promise.all([
        bytesOf(this.#older, start - base, Math.min(stop, base) - start),
        bytesOf(this.path, Math.max(0, start - base), stop - Math.max(start, base)),
      ]);
      return { start, bytes: Buffer.concat(parts), end };
    });
  }

  /** The end of what the programs themselves have printed since that position. Empty if it cannot be read. */
  async tail(since: number, mostBytes: number): Promise<string> {
    try {
      const { bytes } = await this.read(({ end }) => Math.max(since, end - mostBytes), mostBytes);
      return withoutHoles(bytes.toString()).replace(OWN_LINES, '');
    } catch {
      return ''; // the caller still learns how the program ended
    }
  }

  /** Adds what a probe has printed, unless it repeats itself or the disk is still busy. Never rejects. */
  async addRemark(text: string): Promise<void> {
    if (text === '' || this.#lastRemark === text) return;
    const lines = text.split('\n').map((line) => `${REMARK}${line}\n`);
    const append = async () => {
      await this.#makeFolder();
      await appendFile(this.path, lines.join(''), { mode: LOG_MODE });
      this.#lastRemark = text;
    };
    await remarking.ask(this.path, () => append().catch(() => {})); // The disk is full or read-only.
  }

  /** Shortens the file to its last lines. `NAME.1` gets the `keptBytes` before them, if the disk has the space. */
  rotate(keptBytes: number): Promise<void> {
    return rotating.ask(this.path, async () => {
      const file = await open(this.path, 'r+');
      await this.#rotate(file, keptBytes).finally(() => file.close());
    });
  }

  /** Removes `NAME.1` if it is larger than this. */
  dropOlder(mostBytes: number): Promise<void> {
    return this.#inTurn(async () => {
      if ((await sizeOf(this.#older)) > mostBytes) await rm(this.#older);
    });
  }

  async #rotate(file: FileHandle, keptBytes: number): Promise<void> {
    const { size } = await file.stat();
    const cutBytes = Math.floor((size - LEFT_BYTES) / BLOCK_BYTES) * BLOCK_BYTES;
    if (cutBytes <= 0) return;
    const draft = `${this.path}.new`;
    await this.dropOlder(0);
    await rm(draft, { force: true });
    // The copy is the slow part, so readers and starts do not wait for it.
    await copy(file, Math.max(0, cutBytes - keptBytes), cutBytes, draft).catch(() =>
      rm(draft, { force: true }),
    );
    await this.#inTurn(async ({ base, end }) => {
      // Someone else has truncated the file during the copy.
      if (end - base < size) return await rm(draft, { force: true });
      const removedBytes = (await collapse(file, cutBytes))
        ? cutBytes
        : await this.#truncate(file, { cutBytes, sizeBefore: size, draft });
      this.#base = base + removedBytes;
      await rename(draft, this.#older).catch(() => undefined); // nothing could be kept
      await writeFile(`${this.path}.position`, `${this.#base}\n`, { mode: LOG_MODE });
    });
  }

  /** Moves the rest of the file to the draft, and returns by how much that advances the position of its first byte. */
  async #truncate(
    file: FileHandle,
    { cutBytes, sizeBefore, draft }: { cutBytes: number; sizeBefore: number; draft: string },
  ): Promise<number> {
    const from = Math.max(cutBytes, (await file.stat()).size - RESCUED_BYTES);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(2 * RESCUED_BYTES), {
      position: from,
    });
    await truncate(this.path, 0);
    // A program that has printed during the copy may also have printed just now.
    const note = from + bytesRead > sizeBefore ? TRUNCATED : '';
    const rest = Buffer.concat([buffer.subarray(0, bytesRead), Buffer.from(note)]);
    const flag = from === cutBytes ? 'a' : 'w';
    await writeFile(draft, rest, { flag, mode: LOG_MODE }).catch(() => rm(draft, { force: true }));
    return from + rest.length;
  }

  #inTurn<T>(work: (extent: Extent) => Promise<T>): Promise<T> {
    return turns.run(this.path, async () => await work(await this.#look()));
  }

  async #look(): Promise<Extent> {
    const [size, olderSize, known] = await Promise.all([
      sizeOf(this.path),
      sizeOf(this.#older),
      this.#base ?? readFile(`${this.path}.position`, 'utf8').then(Number, () => 0),
    ]);
    // The previous release leaves no position, and a crash may have left a torn one.
    let base = this.#base ?? Math.max(Number.isSafeInteger(known) ? known : 0, olderSize);
    if (base + size < this.#end) this.#floor = base = this.#end;
    this.#base = base;
    this.#end = base + size;
    return { oldest: Math.max(this.#floor, base - olderSize), base, end: this.#end };
  }

  /** Returns why the file cannot be written, or null. */
  async #touch(): Promise<string | null> {
    const touch = async (): Promise<void> => {
      const file = await open(this.path, 'a', LOG_MODE);
      file.close().catch(() => undefined); // nothing was written
    };
    // Each turn of the loop delays the start, so the usual case makes both calls at once.
    const look = () => Promise.all([statfs(dirname(this.path)), touch()]);
    const [{ bavail, bsize }] = await look().catch(() => this.#makeFolder().then(look));
    const isFull = bavail * bsize < LEAST_FREE_BYTES;
    return isFull ? `${dirname(this.path)} has no free space left` : null;
  }

  #makeFolder(): Promise<unknown> {
    return mkdir(dirname(this.path), { recursive: true, mode: 0o750 });
  }
}
