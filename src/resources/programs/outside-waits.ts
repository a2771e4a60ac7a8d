/**
 * Keeps a graceful stop from waiting for anybody outside the group. A server that shuts down admits no client, but it
 * may wait minutes for an archive, a replica or a slow download. Its type knows how to end such a wait without a loss.
 */
import { WITHDRAWN } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { processesBelow } from '../../linux/process/cgroup.ts';
import { signalIfRunning } from '../../linux/process/process.ts';
import type { ApplicationRun } from './application-run.ts';

/** A healthy peer gets this long to receive the rest. */
const PATIENCE_MS: Millis = 1_500;
const REPEAT_EVERY_MS: Millis = 200;

export type StoppingServer = {
  /** Does nothing if the main process has ended. */
  signalMain(name: NodeJS.Signals): void;
  /** Its other processes now. */
  others(): readonly number[];
  /** Aborts when the stop is over. */
  readonly signal: AbortSignal;
};

/** Called again and again from `PATIENCE_MS` after the stop signal. Returns whom it has given up on, or null. */
export type EndWaits = (server: StoppingServer) => Promise<string | null>;

/** Runs `untilEnded`. `notWaitedFor` has sentences for the outcome of the stop. */
export async function whileEndingWaits<T>(
  run: ApplicationRun,
  { endWaits }: { readonly endWaits?: EndWaits | undefined },
  untilEnded: () => Promise<T>,
): Promise<{ readonly result: T; readonly notWaitedFor: readonly string[] }> {
  const { clock, cgroup } = run.surroundings;
  const over = new AbortController();
  const { signal } = over;
  const { mainMark } = run;
  const server: StoppingServer = {
    signalMain: (name) => void (mainMark && signalIfRunning(mainMark, name)),
    others: () =>
      cgroup === null ? [] : processesBelow(cgroup).filter((pid) => pid !== mainMark?.pid),
    signal,
  };
  const abandoned = new Set<string>();
  const repeat = async (end: EndWaits): Promise<void> => {
    for (let pauseMs = PATIENCE_MS; ; pauseMs = REPEAT_EVERY_MS) {
      await clock.after(pauseMs, signal);
      // If the server's state cannot be read, the stop goes on until its timeout.
      const peer = await end(server).catch(() => null);
      if (peer !== null) abandoned.add(`it has not waited for ${peer}`);
    }
  };
  if (endWaits !== undefined) repeat(endWaits).catch(() => {}); // Only the abort ends it.
  const result = await untilEnded().finally(() => over.abort(WITHDRAWN));
  return { result, notWaitedFor: [...abandoned] };
}
