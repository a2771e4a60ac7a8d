/**
 * Leaves a start alone while it makes progress: the start timeout counts from the last progress.
 *
 * Progress is a report that differs from the previous one of its source. A hung program repeats itself, so its time
 * runs out. While the program must not be quoted, a report is shown as its figure, or else as its number.
 */
import { type Clock, WITHDRAWN } from '../../lib/clock.ts';
import { durationText } from '../../lib/duration.ts';
import type { Millis } from '../../lib/ids.ts';
import { withDeadline } from '../../linux/deadline.ts';
import type { Outcome } from '../agent.ts';
import type { Action } from '../base-agent.ts';
import { failed } from '../outcome.ts';
import { figureIn } from './own-messages.ts';
import type { MayQuote } from './quoting.ts';
import type { Answer } from './readiness.ts';

/** Bounds the commands and probes of a start that makes progress all the time. */
export const LONGEST_START_MS: Millis = 86_400_000;
/** After its own timeout, an agent gets this long to kill a program and to say why. */
export const WIND_UP_MS: Millis = 5_000;
const LOOK_EVERY_MS: Millis = 500;

export type Start = {
  /** Aborts when the time has run out, or when the action is interrupted. */
  readonly signal: AbortSignal;
  /** Returns whether this message is progress. An empty message never is. */
  readonly report: (source: 'probe' | 'status' | 'words', words: string) => boolean;
  /** Takes an answer of the readiness probe. */
  readonly heard: (answer: Answer) => void;
  /** Renews the timeout without progress, because another supervisor keeps the time. */
  readonly wait: (detail: string) => void;
};

type StartOptions = {
  readonly clock: Clock;
  readonly action: Pick<Action, 'startTimeoutMs' | 'signal' | 'progress' | 'storageClock'>;
  readonly mayQuote: MayQuote;
  readonly work: (start: Start) => Promise<Outcome>;
  /** Looks for progress at intervals. A quick start ends before the first look. */
  readonly look: (start: Start) => Promise<void>;
};

/** Returns the outcome of the work, or START_TIMED_OUT. */
export async function whileProgressing(options: StartOptions): Promise<Outcome> {
  const { action, mayQuote, work, look } = options;
  const clock = action.storageClock ?? options.clock;
  const timeoutMs = action.startTimeoutMs;
  const withinMs = timeoutMs + WIND_UP_MS;
  const reports = new Map<string, string>();
  const last = { progress: '', progressMs: clock.now(), trouble: '' };
  let steps = 0;
  let quietMs: Millis = 0;
  const longestQuietMs = () => Math.max(quietMs, clock.now() - last.progressMs);

  const startOf = (signal: AbortSignal, renew: (ms: Millis) => void): Start => {
    const wait: Start['wait'] = (detail) => {
      renew(timeoutMs);
      action.progress?.({ withinMs, detail: last.progress || detail });
    };
    const advance = (source: string, message: string, shown: string): boolean => {
      if (message === '' || reports.get(source) === message) return false;
      reports.set(source, message);
      quietMs = longestQuietMs();
      steps += 1;
      last.progress = shown || `step ${steps}`;
      last.progressMs = clock.now();
      wait(last.progress);
      return true;
    };
    const report: Start['report'] = (source, words) =>
      advance(source, words, mayQuote() ? words : figureIn(words));
    const heard: Start['heard'] = ({ code, detail, words }) => {
      if (code !== 'APPLICATION_STARTING') {
        const quote = words && mayQuote() ? `: ${words}` : '';
        last.trouble = `its probe says: ${detail}${quote}`;
      } else if (words === undefined) advance('probe', detail, detail);
      else report('probe', words);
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
