/**
 * The log store in `level`: entries, term, vote and snapshot under sorted keys, each write one synced
 * batch. Either all of a batch is there after a power loss or nothing of it.
 *
 *   owner            cluster, node and format; never changes
 *   hard-state       term, vote, commit index
 *   bounds           first and last index, so that lost entries are noticed
 *   snapshot/meta    what the state machine was saved at, and its bytes
 *   snapshot/state
 *   snapshot/file    in place of large bytes: the name of their file (`snapshot-file.ts`)
 *   entry/<16 hex digits>
 *
 * The store refuses damaged data and repairs nothing: a node with half of its log could vote twice.
 * After a failed write it refuses every later one, because the state after a failed fsync is unknown.
 *
 * A full disk is the exception: it only delays the batch. The store waits for free space, opens the database
 * again with all checks, and writes the whole batch again. LevelDB then copies the old log into new,
 * synced files, so no data depends on the failed write.
 *
 * Reference: Raft §5.1, figure 2 ("Persistent state").
 */

import type { z } from 'zod';
import { formatOf } from '../../../cluster/codec.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis, NodeId } from '../../../lib/ids.ts';
import { counter, fields, name } from '../../../lib/schema.ts';
import { monotonicClock } from '../../../linux/clock.ts';
import type { LogStore } from '../../../raft/log-store.ts';
import type { Entry, Persist, Restored, SnapshotMeta } from '../../../raft/types.ts';
import { entrySchema, hardStateSchema, snapshotMetaSchema } from '../../../raft/types.ts';
import {
  checkDataFormats,
  DATA_FORMATS,
  type DataFormats,
  raiseDataFormats,
} from './data-format.ts';
import { noteDurableLengths } from './durable-length.ts';
import { isDiskFull, LogReserve, type LogReserveOptions, releaseReserve } from './log-reserve.ts';
import { type Database, openDatabase } from './open-database.ts';
import { seal, sealBytes, unseal, unsealBytes } from './record.ts';
import {
  keepOnly,
  readSnapshotFile,
  type SnapshotFile,
  snapshotFileOf,
  writeSnapshotFile,
} from './snapshot-file.ts';

/** The previous release refuses a directory that names a lower format, so no upgrade could be taken back. */
const LEAST_FORMAT = 2;

const OWNER = 'owner';
const HARD_STATE = 'hard-state';
const BOUNDS = 'bounds';
const SNAPSHOT_META = 'snapshot/meta';
const SNAPSHOT_STATE = 'snapshot/state';
const SNAPSHOT_FILE = 'snapshot/file';
const ENTRY = 'entry/';
/** The next character after the slash: the end of all entry keys. */
const ENTRY_END = 'entry0';
/** The length file follows a sync within this time. A note costs more than a batch, so close batches share one. */
const NOTE_EVERY_MS: Millis = 20;

const ownerSchema = fields({ format: counter, clusterId: name, node: name });
const boundsSchema = fields({ first: counter, last: counter });
/** The log holds the entries from `first` to `last`. It is empty when last = first − 1. */
type Bounds = z.infer<typeof boundsSchema>;

type Operation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string };

/** `file` null: its bytes are in the batch. */
type NewSnapshot = { readonly file: SnapshotFile | null };

export type LevelLogStoreOptions = {
  readonly directory: string;
  readonly clusterId: string;
  readonly node: NodeId;
  /** Tests set this to play another release. */
  readonly formats?: DataFormats;
};

export class LevelLogStore implements LogStore {
  #database: Database;
  readonly #directory: string;
  #reserve: LogReserve | null = null;
  /** As of the newest write, ended or not. */
  #bounds: Bounds = { first: 1, last: 0 };
  /** As of the newest batch that is durable. */
  #durableBounds: Bounds = this.#bounds;
  #failure: unknown = null;
  /** What the file FORMAT says, and what it must say before the next batch. */
  #notedFormats: DataFormats | null = null;
  #neededFormats: DataFormats;
  /** What the next batch will hold; it is written when the present one has ended. */
  #gathered: Operation[] = [];
  /** The last snapshot in `#gathered`. */
  #gatheredSnapshot: NewSnapshot | null = null;
  /** The snapshot in the newest durable batch. Null: that batch had none. */
  #writtenSnapshot: NewSnapshot | null = null;
  #next: Promise<void> | null = null;
  /** The end of the queue of batches and notes, which never overlap. Never rejects. */
  #present: Promise<void> = Promise.resolve();
  #notedMs: Millis = Number.NEGATIVE_INFINITY;
  /** Batches were synced and are not noted yet. */
  #noteTimer: NodeJS.Timeout | null = null;

  private constructor(database: Database, directory: string, { store }: DataFormats) {
    this.#database = database;
    this.#directory = directory;
    this.#neededFormats = { store, entry: LEAST_FORMAT, state: LEAST_FORMAT };
  }

  /**
   * Opens the store of this node, or creates it where the directory is empty.
   *
   * @throws HoldfastError DATA_DIRECTORY_LOCKED, DATA_DIRECTORY_UNUSABLE, DATABASE_CORRUPT,
   *   DATA_OF_ANOTHER_CLUSTER, DATA_OF_ANOTHER_NODE or DATA_FORMAT_UNKNOWN. Nothing was changed then.
   */
  static async open(options: LevelLogStoreOptions): Promise<LevelLogStore> {
    const { directory, formats = DATA_FORMATS } = options;
    const found = await checkDataFormats(directory, formats);
    const database = await openDatabase(directory).catch(async (error: unknown) => {
      if (!isDiskFull(error)) throw error;
      await releaseReserve(directory);
      return await openDatabase(directory);
    });
    const store = new LevelLogStore(database, directory, formats);
    try {
      await store.#identify({ ...options, formats }, found);
    } catch (error) {
      await store.close();
      throw error;
    }
    return store;
  }

  /** Reserves space on the disk. From now on a full disk delays a write instead of failing it. */
  keepReserve(options: Omit<LogReserveOptions, 'directory'>): void {
    this.#reserve = new LogReserve({ ...options, directory: this.#directory });
    void this.#reserve.tend();
  }

  async load(): Promise<Restored> {
    const stored = await this.#readValue(HARD_STATE, hardStateSchema);
    const hardState = stored ?? { term: 0, votedFor: null, commitIndex: 0 };
    const snapshot = await this.#readSnapshot();
    const entries = await this.#readEntries();
    const before = snapshot?.meta.index ?? 0;
    if (this.#bounds.first !== before + 1) {
      throw this.#corrupt(`the log begins at ${this.#bounds.first}, after snapshot ${before}`);
    }
    if (hardState.term < (entries.at(-1)?.term ?? snapshot?.meta.term ?? 0)) {
      throw this.#corrupt('the log is of a later term than the stored term');
    }
    return { hardState, snapshot, entries };
  }

  async append(batch: Persist): Promise<void> {
    const { entries, hardState, snapshot } = batch;
    const operations: Operation[] = [];
    let { first, last } = this.#bounds;
    const file = snapshot && snapshotFileOf(snapshot.meta, snapshot.state);
    if (hardState !== null) operations.push(put(HARD_STATE, seal(HARD_STATE, hardState)));
    if (snapshot !== null) {
      this.#need('state', snapshot.state);
      operations.push(...snapshotRecords(snapshot, file), ...drop(first, last));
      first = snapshot.meta.index + 1;
      last = snapshot.meta.index;
    }
    const from = entries[0]?.index ?? last + 1;
    if (from < first || from > last + 1) {
      throw new HoldfastError('INTERNAL', { detail: `entry ${from} does not follow ${last}` });
    }
    for (const entry of entries) if (entry.kind === 'command') this.#need('entry', entry.data);
    operations.push(...drop(from + entries.length, last), ...entries.map(entryRecord));
    if (entries.length > 0) last = from + entries.length - 1;
    await this.#write(operations, { first, last }, snapshot && { file });
  }

  async compact(meta: SnapshotMeta, state: Uint8Array): Promise<void> {
    const { first, last } = this.#bounds;
    // Meanwhile a snapshot of the leader's, written earlier, may have gone further.
    if (meta.index < first) return;
    this.#need('state', state);
    const file = snapshotFileOf(meta, state);
    const operations = [
      ...snapshotRecords({ meta, state }, file),
      ...drop(first, Math.min(meta.index, last)),
    ];
    const bounds = { first: meta.index + 1, last: Math.max(meta.index, last) };
    await this.#write(operations, bounds, { file });
  }

  /** Waits for writes that are under way, but not for free space on a full disk. */
  async close(): Promise<void> {
    this.#reserve?.close();
    await this.#present;
    if (this.#noteTimer !== null) await this.#note();
    await this.#database.close();
  }

  #need(kind: 'entry' | 'state', bytes: Uint8Array): void {
    const format = formatOf(bytes) ?? 0;
    if (format > this.#neededFormats[kind])
      this.#neededFormats = { ...this.#neededFormats, [kind]: format };
  }

  async #noteFormats(formats: DataFormats): Promise<void> {
    this.#notedFormats = await raiseDataFormats(this.#directory, this.#notedFormats, formats);
  }

  /** Calls that come while a batch is being synced share the next one, in their order. */
  async #write(
    operations: readonly Operation[],
    bounds: Bounds,
    snapshot: NewSnapshot | null = null,
  ): Promise<void> {
    if (this.#failure !== null) throw this.#failed(this.#failure);
    this.#bounds = bounds;
    this.#gatheredSnapshot = snapshot ?? this.#gatheredSnapshot;
    for (const operation of operations) this.#gathered.push(operation);
    this.#gathered.push(put(BOUNDS, seal(BOUNDS, bounds)));
    if (this.#next === null) {
      this.#next = this.#present.then(() => this.#flush());
      // The callers see a failure through `#next`.
      this.#present = this.#next
        .then(() => this.#noteSoon())
        .then(() => this.#tidy())
        .catch(() => undefined);
    }
    await this.#next;
  }

  /** A file that stays only takes space, and the next snapshot tries again. */
  async #tidy(): Promise<void> {
    if (this.#writtenSnapshot !== null) await keepOnly(this.#directory, this.#writtenSnapshot.file);
  }

  async #noteSoon(): Promise<void> {
    if (monotonicClock.now() >= this.#notedMs + NOTE_EVERY_MS) return await this.#note();
    this.#noteTimer ??= setTimeout(() => {
      this.#present = this.#present.then(() => this.#note());
    }, NOTE_EVERY_MS);
  }

  async #note(): Promise<void> {
    if (this.#noteTimer !== null) clearTimeout(this.#noteTimer);
    this.#noteTimer = null;
    this.#notedMs = monotonicClock.now();
    // After a failed sync, the log may hold bytes that are not durable.
    if (this.#failure === null) await noteDurableLengths(this.#directory);
  }

  async #flush(): Promise<void> {
    const [operations, snapshot] = [this.#gathered, this.#gatheredSnapshot];
    this.#gathered = [];
    this.#gatheredSnapshot = null;
    this.#next = null;
    if (this.#failure !== null) throw this.#failed(this.#failure);
    const bounds = this.#bounds;
    try {
      await this.#put(operations, bounds, snapshot?.file);
      this.#durableBounds = bounds;
      this.#writtenSnapshot = snapshot;
    } catch (error) {
      this.#failure = error;
      throw this.#failed(error);
    }
  }

  async #put(operations: Operation[], bounds: Bounds, file?: SnapshotFile | null): Promise<void> {
    const write = async (): Promise<void> => {
      await this.#noteFormats(this.#neededFormats);
      if (file) await writeSnapshotFile(this.#directory, file);
      await this.#database.batch(operations, { sync: true });
    };
    try {
      await write();
    } catch (error) {
      if (this.#reserve === null || !isDiskFull(error)) throw error;
      await this.#reserve.lend(async () => {
        await this.#openAnew(bounds);
        await write();
      });
    }
  }

  /** The batch with these bounds may be there or not. What was durable before it must be there. */
  async #openAnew(bounds: Bounds): Promise<void> {
    await this.#database.close();
    this.#database = await openDatabase(this.#directory);
    const found = await this.#readValue(BOUNDS, boundsSchema);
    const isKnown = [this.#durableBounds, bounds].some(
      ({ first, last }) => first === found?.first && last === found.last,
    );
    if (!isKnown) throw this.#corrupt('the log is not the one that this process has written');
  }

  /** Claims a new database for this node, or checks the owner of an old one. */
  async #identify(
    { clusterId, node, formats }: Required<LevelLogStoreOptions>,
    found: DataFormats | null,
  ): Promise<void> {
    const owner = await this.#readValue(OWNER, ownerSchema);
    const bounds = await this.#read(BOUNDS);
    if (owner === null) {
      // A crash may have come between the creation of the database and its first batch.
      if (bounds !== null) throw this.#corrupt('the record of the owner is missing');
      // The first note of the formats also syncs the new directory and its parent.
      await this.#own({ format: formats.store, clusterId, node });
      return;
    }
    const context = { directory: this.#directory, ...owner };
    if (owner.format > formats.store) throw new HoldfastError('DATA_FORMAT_UNKNOWN', context);
    if (owner.clusterId !== clusterId) throw new HoldfastError('DATA_OF_ANOTHER_CLUSTER', context);
    if (owner.node !== node) throw new HoldfastError('DATA_OF_ANOTHER_NODE', context);
    if (bounds === null) throw this.#corrupt('the bounds of the log are missing');
    this.#bounds = unseal(BOUNDS, bounds, boundsSchema);
    this.#durableBounds = this.#bounds;
    this.#notedFormats = found;
    // Without the file, the data may be of any format that this release knows.
    await this.#noteFormats(found === null ? formats : this.#neededFormats);
    if (owner.format < formats.store) await this.#own({ ...owner, format: formats.store });
  }

  async #own(owner: z.infer<typeof ownerSchema>): Promise<void> {
    await this.#write([put(OWNER, seal(OWNER, owner))], this.#bounds);
  }

  async #readSnapshot(): Promise<Restored['snapshot']> {
    const meta = await this.#readValue(SNAPSHOT_META, snapshotMetaSchema);
    const state = await this.#read(SNAPSHOT_STATE);
    const file = await this.#readValue(SNAPSHOT_FILE, name);
    if (meta === null && state === null && file === null) return null;
    if (meta !== null && file !== null)
      return { meta, state: await readSnapshotFile(this.#directory, file, meta) };
    if (meta === null || state === null) throw this.#corrupt('half of the snapshot is missing');
    return { meta, state: unsealBytes(SNAPSHOT_STATE, state) };
  }

  async #readEntries(): Promise<readonly Entry[]> {
    const { first, last } = this.#bounds;
    const entries: Entry[] = [];
    let term = 0;
    for await (const [key, record] of this.#database.iterator({ gte: ENTRY, lt: ENTRY_END })) {
      const entry = unseal(key, record, entrySchema);
      const index = first + entries.length;
      if (key !== entryKey(index) || entry.index !== index || entry.term < term) {
        throw this.#corrupt(`found ${key} where entry ${index} belongs`);
      }
      term = entry.term;
      entries.push(entry);
    }
    if (first + entries.length - 1 !== last) {
      throw this.#corrupt(`${entries.length} entries instead of ${first} to ${last}`);
    }
    return entries;
  }

  async #readValue<T>(key: string, schema: z.ZodType<T>): Promise<T | null> {
    const record = await this.#read(key);
    return record && unseal(key, record, schema);
  }

  /** The bytes under `key`, or null. A read that fails is damage: the file is ours and is open. */
  async #read(key: string): Promise<Uint8Array | null> {
    try {
      const value: Uint8Array | undefined = await this.#database.get(key);
      return value ?? null;
    } catch (cause) {
      throw new HoldfastError('DATABASE_CORRUPT', { directory: this.#directory, key }, { cause });
    }
  }

  #corrupt(detail: string): HoldfastError {
    return new HoldfastError('DATABASE_CORRUPT', { directory: this.#directory, detail });
  }

  #failed(cause: unknown): HoldfastError {
    const context = { directory: this.#directory, detail: String(cause) };
    return new HoldfastError('LOG_WRITE_FAILED', context, { cause });
  }
}

function put(key: string, value: Uint8Array): Operation {
  return { type: 'put', key, value };
}

function entryKey(index: number): string {
  return `${ENTRY}${index.toString(16).padStart(16, '0')}`;
}

function entryRecord(entry: Entry): Operation {
  const key = entryKey(entry.index);
  return put(key, seal(key, entry));
}

function snapshotRecords(
  { meta, state }: NonNullable<Restored['snapshot']>,
  file: SnapshotFile | null,
): readonly Operation[] {
  return [
    put(SNAPSHOT_META, seal(SNAPSHOT_META, meta)),
    file === null
      ? put(SNAPSHOT_STATE, sealBytes(SNAPSHOT_STATE, state))
      : put(SNAPSHOT_FILE, seal(SNAPSHOT_FILE, file.name)),
    { type: 'del', key: file === null ? SNAPSHOT_FILE : SNAPSHOT_STATE },
  ];
}

function drop(from: number, to: number): readonly Operation[] {
  const length = Math.max(0, to - from + 1);
  return Array.from({ length }, (_, i) => ({ type: 'del', key: entryKey(from + i) }));
}
