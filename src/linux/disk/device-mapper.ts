/**
 * Adds a path to a dm-multipath map by loading a new table. The kernel queues requests meanwhile. Use it only if
 * multipathd does not run (`isManaged`). Reference: dmsetup(8); Linux drivers/md/dm-mpath.c.
 */

import { assert } from '../../lib/assert.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { readFile } from '../files.ts';
import { textOf } from '../kernel-files.ts';
import { type RunOptions, run } from '../process/run.ts';

export const DMSETUP_TIMEOUT_MS: Millis = 2_000;

export type MapOptions = { readonly timeoutMs: Millis; readonly signal?: AbortSignal | undefined };

/** The abstract socket of multipathd, which would undo our change of a map. */
const MULTIPATHD = '@/org/kernel/linux/storage/multipathd';

/** Whether multipathd runs, which puts paths into maps by itself. */
export async function isManaged(): Promise<boolean> {
  return (await readFile('/proc/net/unix', 'utf8').catch(() => '')).includes(MULTIPATHD);
}

/**
 * @param map such as `dm-0`
 * @param device number of the path, such as `8:16`
 * @throws HoldfastError DISK_PATH_LOST
 */
export async function addToMap(map: string, device: string, options: MapOptions): Promise<void> {
  const name = textOf(`/sys/block/${map}/dm/name`);
  if (name === '') throw new HoldfastError('DISK_PATH_LOST', { device: map });
  const table = withPath(await dmsetup(['table', name], options), device);
  if (table !== null) await replaceTable(name, table, options);
}

/** Gives the map with this name another length. @throws HoldfastError DISK_PATH_LOST */
export async function resizeMap(name: string, sectors: number, options: MapOptions): Promise<void> {
  const table = await dmsetup(['table', name], options);
  await replaceTable(name, table.replace(/^0 \d+/, `0 ${sectors}`), options);
}

async function replaceTable(name: string, table: string, options: MapOptions): Promise<void> {
  await dmsetup(['load', name], { ...options, input: table });
  // Suspend without a flush, so that no request fails. Ignore the signal: a map must never stay suspended.
  const { timeoutMs } = options;
  try {
    await dmsetup(['suspend', '--noflush', '--nolockfs', name], { timeoutMs });
  } finally {
    await dmsetup(['resume', name], { timeoutMs });
  }
}

/**
 * Whether the map holds requests back while it has no path. multipathd ends that after `no_path_retry`.
 *
 * @throws HoldfastError DISK_PATH_LOST, COMMAND_*
 */
export async function isQueueing(map: string, options: MapOptions): Promise<boolean> {
  const table = await dmsetup(['table', textOf(`/sys/block/${map}/dm/name`)], options);
  return table.includes(' queue_if_no_path ');
}

/**
 * The table with one more path in its last group; null when the path is in it. A path takes as many
 * arguments as those before it, and the same.
 */
export function withPath(table: string, device: string): string | null {
  const fields = table.trim().split(/\s+/);
  assert(fields[2] === 'multipath', `a multipath table: ${table}`);
  let at = 3;
  const number = (): number => Number(fields[at]);
  at += 1 + number(); // features
  at += 1 + number(); // hardware handler
  const groups = number();
  at += 2; // the number of groups, and the one to begin with
  let countAt = at;
  let lastPath: readonly string[] = [];
  for (let group = 0; group < groups; group += 1) {
    at += 1; // the selector
    at += 1 + number();
    countAt = at;
    const [paths, size] = [number(), 1 + Number(fields[at + 1])];
    at += 2;
    for (let path = 0; path < paths; path += 1) {
      lastPath = fields.slice(at, at + size);
      if (lastPath[0] === device) return null;
      at += size;
    }
  }
  const more = [...fields.slice(0, at), device, ...lastPath.slice(1), ...fields.slice(at)];
  more[countAt] = String(Number(fields[countAt]) + 1);
  return more.join(' ');
}

async function dmsetup(
  argv: readonly string[],
  options: MapOptions & Pick<RunOptions, 'input'>,
): Promise<string> {
  const { status, stdout, stderr } = await run(['dmsetup', ...argv], options);
  if (status === 0) return stdout;
  throw new HoldfastError('DISK_PATH_LOST', { command: argv.join(' '), said: stderr.trim() });
}
