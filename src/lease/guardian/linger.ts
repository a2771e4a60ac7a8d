/**
 * After the death of the daemon, the guardian waits a moment before it tears down. The leases still hold, so the
 * application can serve its clients while the other nodes choose a successor. Deadlines apply during the wait.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import type { Guardian } from './guardian.ts';

/** The least time that the other nodes need to agree and to take the disk. */
const LINGER_MS: Millis = 30;

/** Resolves at once where nothing is registered. */
export async function linger(guardian: Guardian, clock: Clock): Promise<void> {
  if (guardian.trouble(Number.NEGATIVE_INFINITY) === null) return;
  await clock.after(LINGER_MS);
}
