/**
 * What the guardian does first when the daemon has died: nothing, for a moment.
 *
 * The intuition: the leases still hold, and the application answers. The other nodes notice the death when the
 * guardian does, and then have to agree and to take the disk; who is served meanwhile is not kept waiting
 * for it. A successor that is quicker takes the disk away and waits for the proof, as always.
 *
 * It extends nothing: a deadline that passes meanwhile is kept.
 */
import type { Clock } from '../lib/clock.ts';
import type { Millis } from '../lib/ids.ts';
import type { Guardian } from './guardian.ts';

/** As long as the other nodes need to agree and to take the disk: 30 to 60 ms on two shared processors. */
const LINGER_MS: Millis = 30;

/** Resolves at once where nothing is armed. */
export async function linger(guardian: Guardian, clock: Clock): Promise<void> {
  if (guardian.trouble(Number.NEGATIVE_INFINITY) === null) return;
  await clock.after(LINGER_MS);
}
