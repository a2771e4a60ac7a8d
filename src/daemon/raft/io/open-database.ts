/**
 * Opens a LevelDB database, unless it has lost data.
 *
 * LevelDB prefers an empty database to an error. It drops the records behind a damaged one, ignores a
 * missing log, and begins again if its file CURRENT is missing. This file checks for all three before
 * LevelDB touches the directory, so a refusal changes nothing.
 */
import { mkdir, open, readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Level } from 'level';
import { HoldfastError } from '../../../lib/error.ts';
import { readDurableLengths } from './durable-length.ts';
import { oldestNeededLog } from './manifest.ts';
import { findDamage, logsAmong, numberOf } from './write-ahead-log.ts';

export type Database = Level<string, Uint8Array>;

/**
 * Creates the database if there is none.
 * @throws HoldfastError DATA_DIRECTORY_LOCKED, DATA_DIRECTORY_UNUSABLE or DATABASE_CORRUPT.
 */
export async function openDatabase(directory: string): Promise<Database> {
  await inspect(directory);
  const database: Database = new Level(directory, { valueEncoding: 'view', compression: false });
  try {
    await database.open();
  } catch (error) {
    throw openingFailed(error, directory);
  }
  return database;
}

async function inspect(directory: string): Promise<void> {
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const files = await readdir(directory);
    if (files.includes('CURRENT')) await inspectLogs(directory, files);
    else if (files.some((name) => name.endsWith('.ldb') || name.endsWith('.log'))) {
      throw new HoldfastError('DATABASE_CORRUPT', { directory, detail: 'CURRENT is missing' });
    }
  } catch (cause) {
    throw cause instanceof HoldfastError ? cause : unusable(directory, cause);
  }
}

export function unusable(directory: string, cause: unknown): HoldfastError {
  const detail = String(cause);
  return new HoldfastError('DATA_DIRECTORY_UNUSABLE', { directory, detail }, { cause });
}

/** Each log that LevelDB is about to read must be there, and sound as far as it was synced. */
async function inspectLogs(directory: string, files: readonly string[]): Promise<void> {
  const manifest = (await readFile(join(directory, 'CURRENT'), 'latin1')).trimEnd();
  const missing = (file: string): HoldfastError =>
    new HoldfastError('DATABASE_CORRUPT', { directory, detail: `${file} is missing` });
  if (!files.includes(manifest)) throw missing(manifest);
  const oldest = oldestNeededLog(await readFile(join(directory, manifest)));
  const isNeeded = (log: string): boolean => numberOf(log) >= oldest;
  const logs = logsAmong(files).filter(isNeeded);
  if (oldest > 0 && !logs.some((log) => numberOf(log) === oldest)) throw missing(`log ${oldest}`);
  const durable = await readDurableLengths(directory);
  const lost = [...durable.keys()].find((log) => isNeeded(log) && !logs.includes(log));
  if (lost !== undefined) throw missing(lost);
  for (const file of logs) {
    const damage = findDamage(await readFile(join(directory, file)), durable.get(file));
    if (damage !== null)
      throw new HoldfastError('DATABASE_CORRUPT', { directory, file, ...damage });
  }
}

function openingFailed(error: unknown, directory: string): HoldfastError {
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  const code = cause instanceof Error && 'code' in cause ? cause.code : null;
  const detail = cause instanceof Error ? cause.message : String(cause);
  const context = { directory, detail };
  if (code === 'LEVEL_LOCKED')
    return new HoldfastError('DATA_DIRECTORY_LOCKED', context, { cause });
  // The directory and CURRENT were there a moment ago, so what is missing now is part of the database.
  const corrupt = code === 'LEVEL_CORRUPTION' || /no such file|corrupt/i.test(detail);
  const problem = corrupt ? 'DATABASE_CORRUPT' : 'DATA_DIRECTORY_UNUSABLE';
  return new HoldfastError(problem, context, { cause });
}

/** A new directory survives a power loss only when its parent is synced too. */
export async function syncPath(directory: string): Promise<void> {
  for (const path of [directory, dirname(directory)]) {
    const handle = await open(path, 'r');
    await handle.sync().finally(() => handle.close());
  }
}
