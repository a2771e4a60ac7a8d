/** Asks all paths of a disk at once, so that a slow path delays no answer. */
import { WITHDRAWN } from '../lib/clock.ts';
import { HoldfastError, hasCode } from '../lib/error.ts';
import type { PathId } from './fence-device.ts';

/** Returns the first answer. The signal of the other questions then aborts. Throws like `firstAnswer`. */
export async function askPaths<T>(
  paths: readonly PathId[],
  signal: AbortSignal,
  ask: (path: PathId, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const over = new AbortController();
  const bound = AbortSignal.any([signal, over.signal]);
  try {
    return await firstAnswer(paths.map((path) => ask(path, bound)));
  } finally {
    over.abort(WITHDRAWN);
  }
}

/** @throws HoldfastError DISK_SLOW if any path was slow; DISK_PATHS_LOST if all are lost; else the first other error */
export function firstAnswer<T>(answers: readonly Promise<T>[]): Promise<T> {
  return Promise.any(answers).catch(({ errors }: AggregateError) => {
    throw (
      errors.find((error) => hasCode(error, 'DISK_SLOW')) ??
      errors.find((error) => !hasCode(error, 'DISK_PATHS_LOST')) ??
      errors[0] ??
      new HoldfastError('DISK_PATHS_LOST')
    );
  });
}
