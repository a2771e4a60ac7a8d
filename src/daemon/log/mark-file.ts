/**
 * Two files beside the database, for `daemon/peers/rollback-guard.ts`:
 *
 * - `MARKS` says how far the logs of the peers have come. A missing or damaged file counts as empty.
 * - `OUTDATED` says that this log has lost writes. No daemon starts on it.
 */
import { existsSync } from 'node:fs';
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type LogMark, logMarksSchema } from '../../detector/heartbeat.ts';
import { encode, tryDecode } from '../../lib/codec.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { conform } from '../../lib/schema.ts';
import { syncPath } from './open-database.ts';

const MARKS = 'MARKS';
const OUTDATED = 'OUTDATED';
/** A failover changes the marks, and must not share the disk with this file. */
const SAVE_AFTER_MS: Millis = 1_000;

export class MarkFile {
  readonly found: readonly LogMark[];
  readonly #directory: string;
  #unsaved: readonly LogMark[] | null = null;
  #timer: NodeJS.Timeout | undefined;
  #writing: Promise<void> = Promise.resolve();

  private constructor(directory: string, found: readonly LogMark[]) {
    this.#directory = directory;
    this.found = found;
  }

  /** Changes nothing. @throws HoldfastError DATA_OUTDATED */
  static async open(directory: string): Promise<MarkFile> {
    if (existsSync(join(directory, OUTDATED)))
      throw new HoldfastError('DATA_OUTDATED', { directory });
    const read = tryDecode(await readFile(join(directory, MARKS)).catch(() => encode([])));
    const marks = read.ok ? conform(logMarksSchema, read.value, MARKS) : read;
    return new MarkFile(directory, marks.ok ? marks.value : []);
  }

  save(marks: readonly LogMark[]): void {
    if (this.#unsaved === null) this.#timer = setTimeout(() => void this.flush(), SAVE_AFTER_MS);
    this.#unsaved = marks;
  }

  /** Never rejects. If the disk is full or broken, the log reports that, and the old marks stay. */
  flush(): Promise<void> {
    clearTimeout(this.#timer);
    this.#writing = this.#writing.then(() => this.#write()).catch(() => undefined);
    return this.#writing;
  }

  /** The file is empty, so that it fits on a full disk. Without it, the peers condemn each new daemon again. */
  async condemn(): Promise<void> {
    await writeFile(join(this.#directory, OUTDATED), '', { mode: 0o600 })
      .then(() => syncPath(this.#directory))
      .catch(() => undefined);
  }

  async #write(): Promise<void> {
    const marks = this.#unsaved;
    this.#unsaved = null;
    if (marks === null) return;
    const path = join(this.#directory, MARKS);
    await writeFile(`${path}.new`, encode(marks), { mode: 0o600, flush: true });
    await rename(`${path}.new`, path);
  }
}

/** For `holdfast recover`, whose operator accepts the loss of writes. */
export async function acceptOutdated(directory: string): Promise<void> {
  await rm(join(directory, OUTDATED), { force: true });
}
