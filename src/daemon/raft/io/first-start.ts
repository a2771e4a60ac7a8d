/**
 * A file beside the log's directory that says: this node has had a log.
 *
 * An operator may delete the log and keep the node's key, or the log's mount may be missing at boot. The
 * daemon would then start with an empty log and could vote twice in one term. The daemon writes the mark
 * after it has created its first log, and before it votes.
 *
 * Reference: Raft §5.1 (persistent state); etcd raft `doc.go` on nodes that lost their data.
 */
import { access, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import { syncPath, unusable } from './open-database.ts';

export const FIRST_START_FILE = 'HAS-A-LOG';
const WORDS =
  'This node has written a log. If the directory `log` is gone, so is what the node has promised:\n' +
  'let it join again with `holdfast join --replace`.\n';

/**
 * Call before opening the log. Changes nothing.
 * @throws HoldfastError DATABASE_CORRUPT where there was a log and is none
 */
export async function refuseForgottenLog(
  dataDirectory: string,
  logDirectory: string,
): Promise<void> {
  if (!(await exists(join(dataDirectory, FIRST_START_FILE)))) return;
  if (await hasLog(logDirectory)) return;
  const detail = 'this node has had a log, and it is gone';
  throw new HoldfastError('DATABASE_CORRUPT', { directory: logDirectory, detail });
}

export const hasLog = (logDirectory: string) => exists(join(logDirectory, 'CURRENT'));

/**
 * Writes and syncs the mark. Call when the log is open.
 * @throws HoldfastError DATA_DIRECTORY_UNUSABLE
 */
export async function noteFirstStart(dataDirectory: string): Promise<void> {
  const path = join(dataDirectory, FIRST_START_FILE);
  if (await exists(path)) return;
  try {
    await writeFile(path, WORDS, { mode: 0o600, flush: true });
    await syncPath(dataDirectory);
  } catch (cause) {
    throw unusable(dataDirectory, cause);
  }
}

/** Only ENOENT counts as missing. Opening the store reports the other errors. */
async function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    (error: NodeJS.ErrnoException) => error.code !== 'ENOENT',
  );
}
