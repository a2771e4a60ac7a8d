/**
 * The trace on the disk: a ring of files with gzipped lines. Each file begins with a checkpoint, so it can
 * be replayed alone. `daemon/trace/` writes and interprets the lines.
 *
 * Files in which nothing notable happened have their own, smaller budget. So the heartbeats of a quiet
 * night never push out the incident before it.
 *
 * The trace never makes the daemon wait. If the disk is slow or full, the current file ends, and a new one
 * begins later. Nothing is synced, so a kill or a power loss may cost the end of the trace.
 */
import { appendFile, mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { pipeline } from 'node:stream';
import { promisify } from 'node:util';
import { constants, createGunzip, gzip } from 'node:zlib';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import { streamOf } from '../../linux/input.ts';
import { KeyedMutex } from '../../linux/keyed-mutex.ts';
import type { Logger } from '../../linux/logger/logger.ts';

/** Port: takes the lines of a trace. No method throws or waits. */
export type TraceSink = {
  /** The sink has a checkpoint, and has lost no line since. */
  readonly isOpen: boolean;
  readonly wantsCheckpoint: boolean;
  begin(checkpoint: string): void;
  append(step: string, isNotable: boolean): void;
};

const LIMITS = {
  /** Of the steps in one file, before compression. */
  fileBytes: 8 << 20,
  notableBytes: 48 << 20,
  quietBytes: 16 << 20,
  /** Of the steps that wait for the disk. */
  waitingBytes: 4 << 20,
};
const BATCH_BYTES = 48 << 10;
const BATCH_MS = 1_000;
const PAUSE_MS = 10_000;
/** A running number, and the time of the checkpoint in UTC. */
const FILE_NAME = /^\d{8}-\d{8}T\d{6}Z(\.quiet)?\.ndjson\.gz$/;

export type TraceOptions = {
  readonly directory: string;
  readonly clock: Pick<Clock, 'now'>;
  readonly logger: Pick<Logger, 'warn'>;
  readonly limits?: Partial<typeof LIMITS>;
};

type TraceFile = { readonly stem: string; bytes: number; isNotable: boolean; hasFailed: boolean };

export class TraceRing implements TraceSink {
  readonly #options: TraceOptions;
  readonly #limits: typeof LIMITS;
  readonly #disk = new KeyedMutex();
  #file: TraceFile | null = null;
  #lastNumber = 0;
  #batch = '';
  #batchSinceMs = 0;
  #waitingBytes = 0;
  #pausedUntilMs = -Infinity;

  constructor(options: TraceOptions) {
    this.#options = options;
    this.#limits = { ...LIMITS, ...options.limits };
  }

  /** @throws HoldfastError LOG_UNWRITABLE */
  async start(): Promise<void> {
    const { directory } = this.#options;
    try {
      // One level only: a recursive mkdir would hide a misspelt path.
      await mkdir(directory, 0o700).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'EEXIST') throw error;
      });
      this.#lastNumber = Number.parseInt((await namesIn(directory)).at(-1) ?? '0', 10);
    } catch (cause) {
      throw new HoldfastError('LOG_UNWRITABLE', { file: directory }, { cause });
    }
  }

  /** Ends the current file. Resolves when the kernel has all lines. */
  async stop(): Promise<void> {
    this.pause();
    await this.#disk.run('trace', async () => undefined);
  }

  get isOpen(): boolean {
    return this.#file !== null;
  }

  get wantsCheckpoint(): boolean {
    if (this.#file !== null) return this.#file.bytes >= this.#limits.fileBytes;
    return this.#waitingBytes === 0 && this.#options.clock.now() >= this.#pausedUntilMs;
  }

  begin(checkpoint: string): void {
    this.#endFile();
    const number = String(++this.#lastNumber).padStart(8, '0');
    const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
    const stem = join(this.#options.directory, `${number}-${time}`);
    this.#file = { stem, bytes: 0, isNotable: false, hasFailed: false };
    this.#enqueue(this.#file, () => this.#prune());
    void this.#write(this.#file, `${checkpoint}\n`);
  }

  append(step: string, isNotable: boolean): void {
    const file = this.#file;
    if (file === null) return;
    const now = this.#options.clock.now();
    if (this.#batch === '') this.#batchSinceMs = now;
    this.#batch += `${step}\n`;
    file.bytes += step.length;
    file.isNotable ||= isNotable;
    if (this.#batch.length >= BATCH_BYTES || now - this.#batchSinceMs >= BATCH_MS)
      this.#flush(file);
    if (this.#waitingBytes > this.#limits.waitingBytes) this.pause('the disk is too slow');
  }

  /** Ends the current file, and asks for the next checkpoint ten seconds later. It logs `why`. */
  pause(why?: unknown): void {
    if (why !== undefined) this.#options.logger.warn('the trace has a gap', { why: String(why) });
    this.#pausedUntilMs = this.#options.clock.now() + PAUSE_MS;
    this.#endFile();
  }

  #endFile(): void {
    const file = this.#file;
    if (file === null) return;
    this.#flush(file);
    this.#file = null;
    if (file.isNotable) return;
    this.#enqueue(file, () => rename(`${file.stem}.ndjson.gz`, `${file.stem}.quiet.ndjson.gz`));
  }

  #flush(file: TraceFile): void {
    const { length } = this.#batch;
    this.#waitingBytes += length;
    void this.#write(file, this.#batch).then(() => {
      this.#waitingBytes -= length;
    });
    this.#batch = '';
  }

  /** Each write is a gzip member of its own, so a torn file is readable up to the tear. */
  #write(file: TraceFile, text: string): Promise<void> {
    return this.#enqueue(file, async () => {
      const bytes = await promisify(gzip)(text, { level: 2 });
      await appendFile(`${file.stem}.ndjson.gz`, bytes, { mode: 0o600 });
    });
  }

  /** After one failure the file gets nothing more, because a replay cannot skip a step. */
  #enqueue(file: TraceFile, work: () => Promise<void>): Promise<void> {
    return this.#disk.run('trace', async () => {
      try {
        if (!file.hasFailed) await work();
      } catch (error) {
        file.hasFailed = true;
        this.pause(error);
      }
    });
  }

  async #prune(): Promise<void> {
    const { directory } = this.#options;
    const left = { ...this.#limits };
    for (const name of (await namesIn(directory)).reverse()) {
      const budget = name.includes('.quiet.') ? 'quietBytes' : 'notableBytes';
      // An empty file takes disk space too.
      left[budget] -= Math.max(4_096, (await stat(join(directory, name))).size);
      if (left[budget] < 0) await rm(join(directory, name));
    }
  }
}

/** The files of all rings below a directory, each ring oldest first; or the one file that `path` names. */
export async function traceFiles(path: string): Promise<readonly string[]> {
  if (!(await stat(path)).isDirectory()) return [path];
  return (await namesIn(path, { recursive: true })).map((name) => join(path, name));
}

/** A small compressed file could otherwise fill the memory. */
const LONGEST_LINE = 64 * 2 ** 20;

/**
 * The complete lines of one file, gzipped or plain. A torn last line is left out.
 * @throws RangeError at a line that is too long, and the errors of the file.
 */
export async function* traceLines(file: string): AsyncGenerator<string> {
  const bytes = streamOf(file);
  // An error of either stream reaches the loop below.
  const unzip = () =>
    pipeline(bytes, createGunzip({ finishFlush: constants.Z_SYNC_FLUSH }), () => undefined);
  let incomplete = '';
  for await (const text of (file.endsWith('.gz') ? unzip() : bytes).setEncoding('utf8')) {
    const [first = '', ...others] = String(text).split('\n');
    const lines = [incomplete + first, ...others];
    incomplete = lines.pop() ?? '';
    yield* lines;
    if (incomplete.length > LONGEST_LINE) throw new RangeError('a line is longer than 64 MiB');
  }
}

async function namesIn(directory: string, options = { recursive: false }): Promise<string[]> {
  return (await readdir(directory, options))
    .filter((name) => FILE_NAME.test(basename(name)))
    .sort();
}
