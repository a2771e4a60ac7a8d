/**
 * Two files beside the database, for `daemon/members/rollback-guard.ts`:
 *
 * - `WATERMARKS` says how far the logs of the peers have come. A missing or damaged file counts as empty.
 * - `OUTDATED` says that this log has lost writes. No daemon starts on it.
 */
import { existsSync } from 'node:fs';
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type LogWatermark, logWatermarksSchema } from '../../../detector/heartbeat.ts';
import { encode, tryDecode } from '../../../lib/codec.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { conform } from '../../../lib/schema.ts';
import { syncPath } from './open-database.ts';

const WATERMARKS = 'WATERMARKS';
const OUTDATED = 'OUTDATED';
/** A failover changes the watermarks, and must not share the disk with this file. */
const SAVE_AFTER_MS: Millis = 1_000;

export class WatermarkFile {
  readonly found: readonly LogWatermark[];
  readonly #directory: string;
  #unsaved: readonly LogWatermark[] | null = null;
  #timer: NodeJS.Timeout | undefined;
  #writing: Promise<void> = Promise.resolve();

  private constructor(directory: string, found: readonly LogWatermark[]) {
    this.#directory = directory;
    this.found = found;
  }

  /** Changes nothing. @throws HoldfastError DATA_OUTDATED */
  static async open(directory: string): Promise<WatermarkFile> {
    if (existsSync(join(directory, OUTDATED)))
      throw new HoldfastError('DATA_OUTDATED', { directory });
    const read = tryDecode(await readFile(join(directory, WATERMARKS)).catch(() => encode([])));
    const watermarks = read.ok ? conform(logWatermarksSchema, read.value, WATERMARKS) : read;
    return new WatermarkFile(directory, watermarks.ok ? watermarks.value : []);
  }

  save(watermarks: readonly LogWatermark[]): void {
    if (this.#unsaved === null) this.#timer = setTimeout(() => void this.flush(), SAVE_AFTER_MS);
    this.#unsaved = watermarks;
  }

  /** Never rejects. If the disk is full or broken, the log reports that, and the old watermarks stay. */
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
    const watermarks = this.#unsaved;
    this.#unsaved = null;
    if (watermarks === null) return;
    const path = join(this.#directory, WATERMARKS);
    await writeFile(`${path}.new`, encode(watermarks), { mode: 0o600, flush: true });
    await rename(`${path}.new`, path);
  }
}

/** For `holdfast cluster recover`, whose operator accepts the loss of writes. */
export async function acceptOutdated(directory: string): Promise<void> {
  await rm(join(directory, OUTDATED), { force: true });
}
