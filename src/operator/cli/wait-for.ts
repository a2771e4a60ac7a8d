/** Waits for a condition of the cluster. It checks after each event, instead of polling. */
import { HoldfastError } from '../../lib/error.ts';
import { KeyedMutex } from '../../linux/keyed-mutex.ts';
import type { CommandContext } from './command.ts';

/**
 * `ask` returns null while the condition does not hold. Its calls never overlap.
 * @throws {HoldfastError} REQUEST_TIMED_OUT after `limitMs`, or the error of `ask`
 */
export async function waitFor<T>(
  context: CommandContext,
  ask: () => Promise<T | null>,
  limitMs: number,
): Promise<T> {
  const over = new AbortController();
  const limit = setTimeout(() => over.abort(), limitMs);
  let found: T | null = null;
  let failed: unknown = null;
  const mutex = new KeyedMutex();
  const look = (): void => {
    void mutex.run(ask, async () => {
      if (found !== null || failed !== null || over.signal.aborted) return;
      try {
        found = await ask();
      } catch (error) {
        failed = error;
      }
      if (found !== null || failed !== null) over.abort();
    });
  };
  try {
    // The condition may hold before the first event.
    look();
    await context.client.watch(look, { signal: over.signal, after: null });
    await mutex.run(ask, async () => {}); // the last question has its answer
  } finally {
    clearTimeout(limit);
    over.abort();
  }
  if (failed !== null) throw failed;
  if (found === null) throw new HoldfastError('REQUEST_TIMED_OUT', { limitMs });
  return found;
}
