/** Waits for a condition of the cluster. It polls, because no event tells of a start's progress or of eligibility. */

import type { Clock } from '../../lib/clock.ts';
import { durationText } from '../../lib/duration.ts';
import { HoldfastError } from '../../lib/error.ts';

const PAUSE_MS = 200;
/** The status of a large cluster is costly. So a pause is this many times as long as the question. */
const PAUSE_FACTOR = 4;

/**
 * `ask` returns null while the condition does not hold. `facts` describes a timeout.
 * @throws {HoldfastError} WAIT_TIMED_OUT after `limitMs`, or the error of `ask`
 */
export async function waitFor<T>(
  { clock }: { readonly clock: Clock },
  ask: () => Promise<T | null>,
  limitMs: number,
  facts: () => object = () => ({}),
): Promise<T> {
  const endMs = clock.now() + limitMs;
  for (;;) {
    const askedMs = clock.now();
    const found = await ask();
    if (found !== null) return found;
    const now = clock.now();
    if (now >= endMs)
      throw new HoldfastError('WAIT_TIMED_OUT', { waited: durationText(limitMs), ...facts() });
    await clock.after(Math.min(endMs - now, Math.max(PAUSE_MS, PAUSE_FACTOR * (now - askedMs))));
  }
}
