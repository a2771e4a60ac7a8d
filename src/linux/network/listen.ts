/**
 * Waits for frames on a socket that the event loop cannot watch, by looking at it again and again.
 *
 * An answer usually comes at once, and most probes expect none. So the pause between two looks grows while the socket
 * stays empty. Any frame makes it short again, because one look reads only some frames of a busy network.
 */
import type { Millis } from '../../lib/ids.ts';
import type { Bound } from '../deadline.ts';

export const LOOK_EVERY_MS: Millis = 5;
const LONGEST_PAUSE_MS: Millis = 80;

/**
 * Yields the frames of each look, until `timeoutMs` is over. `received` may reuse its buffer.
 *
 * @throws the signal's reason when it aborts
 */
export async function* listen(
  received: () => Iterable<Buffer>,
  { clock, timeoutMs, signal }: Bound,
): AsyncGenerator<readonly Buffer[]> {
  const untilMs = clock.now() + timeoutMs;
  let pauseMs = LOOK_EVERY_MS;
  while (clock.now() < untilMs) {
    await clock.after(Math.min(pauseMs, untilMs - clock.now()), signal);
    const frames = Array.from(received(), (frame) => Buffer.from(frame));
    pauseMs = frames.length > 0 ? LOOK_EVERY_MS : Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
    yield frames;
  }
}
