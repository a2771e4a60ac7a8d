/**
 * Checks the directory that holds the log, the term and the vote. A vote that a power loss erases can elect two
 * leaders. A slow disk slows down every commit.
 */
import { open, readdir, rm, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClusterStatus } from '../../operator/api/operator.ts';
import { type Findings, findingsOf, mebibytes } from './finding.ts';

export type DataFacts = Awaited<ReturnType<typeof dataFacts>>;

/** TMPFS_MAGIC and RAMFS_MAGIC of statfs(2). */
const VOLATILE: readonly number[] = [0x01021994, 0x858458f6];
const SYNCED_WRITES = 10;
const SLOW_SYNC_MS = 40;
const WRITE_BYTES = 4_096;
const LEAST_FREE_BYTES = 1 << 30;
/** Snapshots keep the log small. A larger log shows that compaction does not work. */
const LARGE_LOG_BYTES = 1 << 30;

/** Writes and removes one small file to measure a synced write. */
export async function dataFacts(directory: string) {
  try {
    const system = await statfs(directory);
    return {
      directory,
      error: null,
      volatile: VOLATILE.includes(system.type),
      freeBytes: system.bavail * system.bsize,
      logBytes: await bytesBelow(join(directory, 'log')),
      mode: (await stat(directory)).mode & 0o777,
      syncMs: await slowestSyncMs(join(directory, `doctor-${process.pid}`)),
    };
  } catch (error) {
    const nothing = { volatile: false, freeBytes: 0, logBytes: 0, mode: 0, syncMs: 0 };
    return { ...nothing, directory, error: String(error) };
  }
}

async function bytesBelow(directory: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(directory).catch(() => [])) {
    // Compaction may remove a file at any moment.
    bytes += (await stat(join(directory, name)).catch(() => null))?.size ?? 0;
  }
  return bytes;
}

async function slowestSyncMs(path: string): Promise<number> {
  const file = await open(path, 'wx', 0o600);
  try {
    let slowestMs = 0;
    for (let at = 0; at < SYNCED_WRITES; at += 1) {
      const startedMs = performance.now();
      await file.write(Buffer.alloc(WRITE_BYTES));
      await file.datasync();
      slowestMs = Math.max(slowestMs, performance.now() - startedMs);
    }
    return slowestMs;
  } finally {
    await file.close();
    await rm(path, { force: true });
  }
}

export function checkOwnFiles(members: ClusterStatus['members']): Findings {
  const { failure } = findingsOf('data');
  return members.flatMap(({ node, exposed }) =>
    exposed === undefined
      ? []
      : failure(`another user can change ${exposed} on ${node}`, 'let only root write to it'),
  );
}

export function checkData(facts: DataFacts): Findings {
  const { good, unknown, warning, failure } = findingsOf('data');
  const { directory, error, volatile, freeBytes, logBytes, mode, syncMs } = facts;
  if (error !== null) return [unknown(`cannot examine ${directory}: ${error}`, 'run this as root')];
  const speed = `a synced write to ${directory} takes ${syncMs.toFixed(1)} ms`;
  const slow = `${speed}, and each failover waits for several`;
  const found = [syncMs > SLOW_SYNC_MS ? warning(slow, 'use a faster disk') : good(speed)];
  if (volatile) {
    const text = `${directory} is in memory: a power loss erases the log and the vote`;
    found.push(failure(text, 'put it on a disk of its own'));
  }
  if (freeBytes < LEAST_FREE_BYTES) {
    const advice = 'free some space: a node that cannot write its log cannot lead';
    found.push(warning(`${directory} has ${mebibytes(freeBytes)} left`, advice));
  }
  if (logBytes > LARGE_LOG_BYTES) {
    const advice = 'restart the daemon; if the log stays large, see `holdfast history`';
    found.push(warning(`the log has ${mebibytes(logBytes)}`, advice));
  }
  if ((mode & 0o007) !== 0) {
    const text = `${directory} is open to all users, and it holds the private key`;
    found.push(failure(text, `chmod o= ${directory}`));
  }
  return found;
}
