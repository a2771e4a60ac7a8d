/**
 * Helps a daemon that has ended but cannot exit, because one of its threads waits for a write that a mirror holds.
 * No next daemon starts then. Reference: src/mirror/README.md, "A daemon that is stuck".
 */
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';

export type StuckDaemonOptions = {
  readonly clock: Clock;
  readonly isStuck: () => boolean;
  /** Lasts as long as the daemon is stuck, or until the signal aborts. */
  readonly releaseMirrors: (signal: AbortSignal) => Promise<void>;
  readonly log: (line: string) => void;
};

const LOOK_EVERY_MS: Millis = 2_000;
/** The next daemon waits for the end of the guardian. */
const LOOK_AT_THE_END_MS: Millis = 10;

/**
 * Returns what the guardian must await before it exits, because a daemon can also stick after it has closed its pipe.
 * That resolves at once if the daemon is not stuck, and otherwise when the help has ended.
 */
export function watchForStuckDaemon(options: StuckDaemonOptions): () => Promise<void> {
  const { clock, isStuck } = options;
  const over = new AbortController();
  const help = helpStuckDaemon(options, over.signal).finally(() => over.abort());
  return async () => {
    while (!over.signal.aborted && isStuck()) await clock.after(LOOK_AT_THE_END_MS);
    over.abort();
    // A release that runs is killed only some turns after the abort.
    await help;
  };
}

export async function helpStuckDaemon(
  { clock, isStuck, releaseMirrors, log }: StuckDaemonOptions,
  signal: AbortSignal,
): Promise<void> {
  // Each exit looks like this for a moment.
  for (let looks = 0; !signal.aborted; looks = isStuck() ? looks + 1 : 0) {
    if (looks === 2) log('the daemon has ended, but one of its threads still waits in the kernel');
    try {
      if (looks >= 2) return await releaseMirrors(signal);
    } catch (error) {
      if (!signal.aborted) log(`the mirrors are not released: ${String(error)}`);
    }
    await clock.after(LOOK_EVERY_MS, signal).catch(() => {}); // Aborted.
  }
}
