/**
 * Leaves a start alone while it makes progress: the start timeout counts from the last progress.
 *
 * Progress is a report that differs from the previous one of its source. A hung program repeats itself, so its time
 * runs out.
 */
import { type Clock, WITHDRAWN } from '../../lib/clock.ts';
import { durationText } from '../../lib/duration.ts';
import type { Millis } from '../../lib/ids.ts';
import { withDeadline } from '../../linux/deadline.ts';
import type { Outcome } from '../agent.ts';
import type { Action } from '../base-agent.ts';
import { failed } from '../outcome.ts';

/** Bounds the commands and probes of a start that makes progress all the time. */
export const LONGEST_START_MS: Millis = 86_400_000;
/** After its own timeout, an agent gets this long to kill a program and to say why. */
export const WIND_UP_MS: Millis = 5_000;
const LOOK_EVERY_MS: Millis = 500;

export type Start = {
  /** Aborts when the time has run out, or when the action is interrupted. */
  readonly signal: AbortSignal;
  /** Returns whether this message is progress. An empty message never is. */
  readonly report: (source: 'probe' | 'status' | 'words', detail: string) => boolean;
  /** Takes an answer of the readiness probe. */
  readonly heard: (answer: Outcome) => void;
  /** Renews the timeout without progress, because another supervisor keeps the time. */
  readonly wait: (detail: string) => void;
};

type StartOptions = {
  readonly clock: Clock;
  readonly action: Pick<Action, 'startTimeoutMs' | 'signal' | 'progress' | 'storageClock'>;
  readonly work: (start: Start) => Promise<Outcome>;
  /** Looks for progress at intervals. A quick start ends before the first look. */
  readonly look: (start: Start) => Promise<void>;
};

/** Returns the outcome of the work, or START_TIMED_OUT. */
export async function whileProgressing(options: StartOptions): Promise<Outcome> {
  const { action, work, look } = options;
  const clock = action.storageClock ?? options.clock;
  const timeoutMs = action.startTimeoutMs;
  const withinMs = timeoutMs + WIND_UP_MS;
  const reports = new Map<string, string>();
  const last = { progress: '', progressMs: clock.now(), trouble: '' };
  let quietMs: Millis = 0;
  const longestQuietMs = () => Math.max(quietMs, clock.now() - last.progressMs);

  const startOf = (signal: AbortSignal, renew: (ms: Millis) => void): Start => {
    const wait: Start['wait'] = (detail) => {
      renew(timeoutMs);
      action.progress?.({ withinMs, detail: last.progress || detail });
    };
    const report: Start['report'] = (source, detail) => {
      if (detail === '' || reports.get(source) === detail) return false;
      reports.set(source, detail);
      quietMs = longestQuietMs();
      last.progress = detail;
      last.progressMs = clock.now();
      wait(detail);
      return true;
    };
    const heard: Start['heard'] = ({ code, detail }) => {
      if (code === 'APPLICATION_STARTING') report('probe', detail);
      else last.trouble = `its probe says: ${detail}`;
    };
    return { signal, wait, report, heard };
  };

  const over = new AbortController();
  const keepLooking = async (start: Start): Promise<void> => {
    for (;;) {
      await clock.after(Math.min(LOOK_EVERY_MS, timeoutMs / 4), over.signal);
      await look(start).catch((error: unknown) => {
        last.trouble = `its progress cannot be read: ${String(error)}`;
      });
    }
  };

  action.progress?.({ withinMs });
  let working: Promise<Outcome> | undefined;
  const outcome = await withDeadline<Outcome | null>({
    clock,
    timeoutMs,
    outer: action.signal,
    work: (signal, renew) => {
      const start = startOf(signal, renew);
      keepLooking(start).catch(() => undefined); // the start is over
      working = work(start);
      return working;
    },
    late: () => null,
  }).finally(() => over.abort(WITHDRAWN));
  if (outcome !== null) return { ...outcome, quietMs: longestQuietMs() };
  const after = last.progress === '' ? '' : ` after "${last.progress}"`;
  const parts = [`not ready, and no progress for ${durationText(timeoutMs)}${after}`, last.trouble];
  // The aborted work must not launch a program after the kill that follows.
  await Promise.allSettled([working]);
  return failed('START_TIMED_OUT', parts.filter(Boolean).join('; '));
}
