/**
 * A large snapshot, as a file beside the database. LevelDB copies a value several times before its sync, and again in
 * each compaction. The entries of a failover would wait behind that.
 *
 * The file is durable before the batch that names it, and is removed only after a later batch. So the batch alone
 * decides which snapshot counts. The name has the checksum, so no write changes a file that a batch has named.
 *
 * Reference: Lu et al., "WiscKey: Separating Keys from Values in SSD-conscious Storage" (FAST '16).
 */
import { open, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { formatOf } from '../../../cluster/codec.ts';
import { RECORD_LEVEL } from '../../../cluster/level.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { SnapshotMeta } from '../../../raft/types.ts';
import { syncPath } from './open-database.ts';

export type SnapshotFile = { readonly name: string; readonly state: Uint8Array };

const PREFIX = 'SNAPSHOT-';
const DRAFT = `${PREFIX}new`;
/** Below this size, the further syncs cost more than the copies. */
export const LARGE_SNAPSHOT_BYTES = 1 << 20;

/** Null: the snapshot belongs into the database. So does each one that a release before `RECORD_LEVEL` may read. */
export function snapshotFileOf(meta: SnapshotMeta, state: Uint8Array): SnapshotFile | null {
  if (state.length < LARGE_SNAPSHOT_BYTES || (formatOf(state) ?? 0) < RECORD_LEVEL) return null;
  return { name: nameOf(meta, state), state };
}

function nameOf({ index }: SnapshotMeta, state: Uint8Array): string {
  return `${PREFIX}${index}-${crc32(state).toString(16)}`;
}

/** Resolves when the file is durable. A failure leaves no draft, because the disk may be full. */
export async function writeSnapshotFile(directory: string, file: SnapshotFile): Promise<void> {
  const draft = join(directory, DRAFT);
  try {
    await using handle = await open(draft, 'w', 0o600);
    // `writeFile` would take a turn of the event loop for each 512 KiB.
    for (let at = 0; at < file.state.length;)
      at += (await handle.write(file.state, at)).bytesWritten;
    await handle.sync();
    await rename(draft, join(directory, file.name));
  } catch (error) {
    await rm(draft, { force: true });
    throw error;
  }
  await syncPath(directory);
}

/** @throws HoldfastError DATABASE_CORRUPT */
export async function readSnapshotFile(
  directory: string,
  name: string,
  meta: SnapshotMeta,
): Promise<Uint8Array> {
  const corrupt = (detail: string) =>
    new HoldfastError('DATABASE_CORRUPT', { directory, file: name, detail });
  const { buffer, byteOffset, length } = await readFile(join(directory, name)).catch((cause) => {
    throw corrupt(String(cause));
  });
  const state = new Uint8Array(buffer, byteOffset, length);
  if (nameOf(meta, state) !== name) throw corrupt('wrong checksum');
  return state;
}

/** Removes the files of all other snapshots, also those that a crash has left. */
export async function keepOnly(directory: string, file: SnapshotFile | null): Promise<void> {
  for (const name of await readdir(directory))
    if (name.startsWith(PREFIX) && name !== file?.name) await rm(join(directory, name));
}
