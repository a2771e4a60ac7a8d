/**
 * The file FORMAT names the formats of the data in its directory.
 *
 * An older release would misread newer data, or refuse it after LevelDB has changed its files. So the
 * store compares the formats before it opens the database. A newer release reads older data. It notes a
 * format only before it first writes something of that format. So the previous release can take the directory
 * back until the cluster's feature level rises.
 *
 * Entries and snapshots have their formats from `cluster/codec.ts`.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { FORMATS } from '../../../cluster/codec.ts';
import { HoldfastError } from '../../../lib/error.ts';
import { parseJson } from '../../../lib/json.ts';
import { fields } from '../../../lib/schema.ts';
import { syncPath, unusable } from './open-database.ts';

const format = z.int().min(1).max(65_535);
const formatsSchema = fields({ store: format, entry: format, state: format });
/** `store` is the format of the store's own keys and records. */
export type DataFormats = z.infer<typeof formatsSchema>;

/** The newest formats that this release writes and reads. */
export const DATA_FORMATS: DataFormats = { store: 1, ...FORMATS };

const NAME = 'FORMAT';
const KINDS = ['store', 'entry', 'state'] as const;

/**
 * The formats of what lies in `directory`; null without the file. Reads one file, changes nothing.
 * @throws HoldfastError DATA_FORMAT_UNKNOWN where one is newer than in `reads`; DATABASE_CORRUPT
 */
export async function checkDataFormats(
  directory: string,
  reads: DataFormats,
): Promise<DataFormats | null> {
  const found = await readFormats(directory);
  if (found === null) return null;
  const newer = KINDS.filter((kind) => found[kind] > reads[kind]);
  if (newer.length === 0) return found;
  const detail = newer.map((kind) => `${kind} ${found[kind]}, this release reads ${reads[kind]}`);
  throw new HoldfastError('DATA_FORMAT_UNKNOWN', { directory, detail: detail.join('; ') });
}

/**
 * Notes what will be written, if that is newer than what was `found`. Synced. Returns what the file says now.
 * @throws HoldfastError DATA_DIRECTORY_UNUSABLE
 */
export async function raiseDataFormats(
  directory: string,
  found: DataFormats | null,
  written: DataFormats,
): Promise<DataFormats> {
  if (found !== null && KINDS.every((kind) => found[kind] >= written[kind])) return found;
  const newest = (kind: keyof DataFormats): number => Math.max(found?.[kind] ?? 0, written[kind]);
  const raised = { store: newest('store'), entry: newest('entry'), state: newest('state') };
  const draft = join(directory, `${NAME}.new`);
  try {
    await writeFile(draft, `${JSON.stringify(raised)}\n`, { mode: 0o600, flush: true });
    await rename(draft, join(directory, NAME));
    await syncPath(directory);
    return raised;
  } catch (cause) {
    throw unusable(directory, cause);
  }
}

/** Null without the file. @throws HoldfastError DATABASE_CORRUPT, DATA_DIRECTORY_UNUSABLE */
export async function readFormats(directory: string): Promise<DataFormats | null> {
  const text = await readFile(join(directory, NAME), 'utf8').catch((cause) => {
    if (cause.code === 'ENOENT') return null;
    throw unusable(directory, cause);
  });
  const formats = text === null ? null : formatsSchema.safeParse(parseJson(text)).data;
  if (formats !== undefined) return formats;
  throw new HoldfastError('DATABASE_CORRUPT', { directory, file: NAME, detail: 'no formats' });
}
