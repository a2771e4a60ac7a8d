/**
 * Asks whether an application answers. A probe is one of:
 * - `['tcp', 'host:port']`: the connection succeeds;
 * - `['http', URL]`: the status is 2xx or 3xx, or 401, 403 or 429 for "degraded";
 * - `['command', …argv]`: the exit status is 0, or 190 for "degraded" as in OCF 1.1. Status 75 means "starting
 *   or busy", and the last line of the output says how far the application has come;
 * - a function (`services/probe.ts`).
 *
 * No answer of a probe is proof, so none has status 7. A command may print what a client has sent, so its
 * output stays apart from the detail (`quoting.ts`). The body of an HTTP answer is never read.
 * A probe that is not let in, or that cannot run, says nothing against the application: it is degraded.
 */

import { assertDefined } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { hideValues } from '../../lib/secrets.ts';
import { LONGEST_PROGRAM_MESSAGE, shortened } from '../../lib/shortened.ts';
import { monotonicClock } from '../../linux/clock.ts';
import { connectError } from '../../linux/network/endpoint.ts';
import { type Completion, run } from '../../linux/process/run.ts';
import { withoutRights } from '../../linux/process/user.ts';
import type { Variables } from '../../linux/process/variables.ts';
import { type ActionContext, OK, type Outcome } from '../agent.ts';
import { failed } from '../outcome.ts';
import { parseEndpoint } from '../values.ts';
import { DEGRADED } from '../verdict.ts';

/** Runs a program. Its outputs are trimmed, and lack the values of the application's environment. */
export type Call = (argv: readonly string[], more?: Variables) => Promise<Completion>;
export type Probe = readonly string[] | ((bound: ProbeOptions) => Promise<Outcome>) | undefined;

export type Answer = Outcome & {
  /** What the operator's command has printed. */
  readonly words?: string;
  /** The probe has found that its subject is not there. Any other failure may be one of the probe itself. */
  readonly isDenial?: boolean;
};

export type ProbeOptions = {
  readonly timeoutMs: Millis;
  readonly signal: AbortSignal;
  readonly clock?: Clock;
  /** The cgroup of the application. */
  readonly cgroup?: string | null;
  /** These four apply to a command. Without them it runs as the daemon's user, without its capabilities. */
  readonly environment?: Variables;
  readonly baseEnvironment?: Variables | undefined;
  readonly directory?: string | null;
  readonly prefix?: readonly string[];
};

type StartOptions = Omit<ProbeOptions, 'timeoutMs'> & {
  readonly clock: Clock;
  readonly untilMs: Millis;
  readonly action: Pick<ActionContext, 'storageClock' | 'isHeld'> & {
    readonly startTimeoutMs: Millis;
  };
  readonly leastPauseMs: Millis;
  /** Gets each answer that is not "ready". */
  readonly heard?: (answer: Answer) => void;
  /** Answers in place of the probe, at no cost to the application. Null: only the probe can tell. */
  readonly askQuickly?: () => Promise<Outcome | null>;
  /** How the application ended; null while it runs. */
  readonly ended: () => Promise<Outcome | null>;
};

const FIRST_TIMEOUT_MS: Millis = 2_000;
/** A longer pause could miss the progress of a start. */
const LONGEST_PAUSE_MS: Millis = 1_000;
const WHILE_HELD_EVERY_MS: Millis = 50;
/** test(1), grep(1) and cmp(1) answer "no" with this status, and report an error with a higher one. */
const EXIT_FALSE = 1;
/** RFC 9110 §15.5.5 and §15.5.11. */
const NOT_FOUND = [404, 410];
/** sysexits(3) */
const EX_TEMPFAIL = 75;
/** A shell and setpriv end with these if they cannot execute a program. */
const NOT_EXECUTED = [126, 127];
/** The server works, and does not let the probe in: RFC 9110 §15.5.2 and §15.5.4, RFC 6585 §4. */
const NOT_LET_IN = [401, 403, 429];
/** The server has answered in TLS, but one side does not accept the other. */
const TLS_ERROR = /CERT|^ERR_(TLS|SSL)_|^UNABLE_TO_/;
/** This node lacks what a connection needs, so the server was not asked. */
const LOCAL_ERROR = /^(EMFILE|ENFILE|ENOMEM|ENOBUFS|EADDRNOTAVAIL|EAI_AGAIN|ENOTFOUND)$/;
/** A start waits this share of its timeout for a probe that cannot run, and then goes on without it. */
const UNPROBED_SHARE = 1 / 2;

/** A change of user hangs with the directory of users. This line shows that the probe itself has begun. */
const BEGUN = 'holdfast-probe-begun';
const REPORT_BEGIN = ['/bin/sh', '-c', `echo ${BEGUN} >&2; exec "$@"`, 'sh'];

export const degraded = (detail: string): Outcome => ({
  status: 190,
  code: 'APPLICATION_DEGRADED',
  detail: shortened(detail, LONGEST_PROGRAM_MESSAGE),
});
/** Nothing is known about the application. */
export const cannotRun = (reason: string): Outcome => ({
  ...degraded(reason),
  code: 'PROBE_CANNOT_RUN',
});
export const refuses = (reason: string): Outcome =>
  failed('APPLICATION_NOT_ANSWERING', shortened(reason, LONGEST_PROGRAM_MESSAGE));
/** The application starts or is busy. Another last line is progress. */
export const starting = (lines: string): Outcome =>
  failed('APPLICATION_STARTING', (lines.split('\n').at(-1) ?? '').slice(0, 200));
export const silent = (reason: string): Outcome => failed('MONITOR_TIMED_OUT', reason);

/** Runs the probe once. */
export async function ask(probe: Probe, options: ProbeOptions): Promise<Answer> {
  if (probe === undefined) return OK;
  if (typeof probe === 'function') return await probe(options);
  const [kind, target = ''] = probe;
  if (kind === 'tcp') return await askTcp(target, options);
  if (kind === 'http') return await askHttp(target, options);
  return await askPrograms(async (call) => judgeExit(await call(probe.slice(1))), options);
}

/** The part of an answer that may leave the agent. */
export function withoutWords({ words: _words, isDenial: _isDenial, ...outcome }: Answer): Outcome {
  return outcome;
}

/** Waits while a start is held. The addresses of its group are back afterwards. */
export async function untilReleased(
  clock: Clock,
  { isHeld, signal }: Pick<ActionContext, 'isHeld' | 'signal'>,
): Promise<void> {
  while (isHeld?.()) await clock.after(WHILE_HELD_EVERY_MS, signal);
}

/**
 * Repeats the probe until the application answers. Returns null then, or else why the start has failed.
 * While the start is held, no probe begins, and no answer counts.
 */
export async function untilReady(probe: Probe, options: StartOptions): Promise<Outcome | null> {
  const { clock, untilMs, leastPauseMs, signal } = options;
  const { startTimeoutMs, storageClock: startClock = clock, isHeld } = options.action;
  const sinceMs = startClock.now();
  let timeoutMs = FIRST_TIMEOUT_MS;
  let lastRanMs = sinceMs;
  for (;;) {
    await untilReleased(clock, { isHeld, signal });
    const ended = await options.ended();
    if (ended !== null) return ended;
    const quick = (await options.askQuickly?.()) ?? null;
    const answer = quick ?? (await ask(probe, { ...options, timeoutMs }));
    const { status, code, detail } = answer;
    if (isHeld?.()) continue;
    if (code !== 'PROBE_CANNOT_RUN') {
      if (status === 0 || DEGRADED.has(status)) return null;
      lastRanMs = startClock.now();
    } else if (startClock.now() - lastRanMs >= startTimeoutMs * UNPROBED_SHARE) return null;
    signal.throwIfAborted();
    options.heard?.(answer);
    const leftMs = untilMs - clock.now();
    if (leftMs < 0) return refuses(detail);
    // A slow probe would never succeed with the same timeout.
    if (code === 'MONITOR_TIMED_OUT') {
      timeoutMs = Math.max(timeoutMs, Math.min(2 * timeoutMs, leftMs));
    }
    const pauseMs = pauseBeforeAskingMs(leastPauseMs, startClock.now() - sinceMs);
    await clock.after(quick ? leastPauseMs : Math.min(pauseMs, LONGEST_PAUSE_MS), signal);
  }
}

/** A pause may be this share of the time that the start has taken so far. */
const SHARE_OF_PAUSE = 1 / 20;

/** The pause grows, because each probe takes CPU time from the program that is starting. */
export function pauseBeforeAskingMs(leastMs: Millis, startingForMs: Millis): Millis {
  return Math.max(leastMs, startingForMs * SHARE_OF_PAUSE);
}

async function askTcp(target: string, options: ProbeOptions): Promise<Outcome> {
  const endpoint = assertDefined(parseEndpoint(target), 'a checked endpoint');
  const error = await connectError(endpoint, options);
  if (error === null) return OK;
  return error.code === 'ACTION_TIMED_OUT'
    ? silent(`${target} is silent`)
    : judgeError(error, error.message);
}

function judgeError(error: unknown, reason: string): Answer {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  if (LOCAL_ERROR.test(code)) return cannotRun(reason);
  if (TLS_ERROR.test(code)) return degraded(reason);
  return { ...refuses(reason), isDenial: code === 'ECONNREFUSED' };
}

async function askHttp(url: string, { timeoutMs, signal }: ProbeOptions): Promise<Answer> {
  const late = AbortSignal.timeout(timeoutMs);
  // The reason reaches the history, and a query may hold a token.
  const { origin, pathname } = new URL(url);
  const place = `${origin}${pathname}`;
  try {
    const bounded = AbortSignal.any([signal, late]);
    const answer = await fetch(url, { signal: bounded, redirect: 'manual' });
    await answer.body?.cancel();
    if (answer.status < 400) return OK;
    const detail = `${place} answered ${answer.status}`;
    if (NOT_LET_IN.includes(answer.status)) return degraded(detail);
    return { ...refuses(detail), isDenial: NOT_FOUND.includes(answer.status) };
  } catch (error) {
    const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
    const reason = `${place}: ${cause instanceof Error ? cause.message : String(cause)}`;
    return late.aborted ? silent(reason) : judgeError(cause, reason);
  }
}

function judgeExit({ status, stdout, stderr }: Completion): Answer {
  if (status === 0) return OK;
  if (status === EX_TEMPFAIL) return { ...starting(''), words: starting(stdout || stderr).detail };
  const detail = `status ${status}`;
  if (stderr.startsWith('setpriv: ')) return cannotRun(`${detail}: ${stderr}`);
  const words = shortened(stderr || stdout, LONGEST_PROGRAM_MESSAGE);
  if (NOT_EXECUTED.includes(status)) return { ...cannotRun(detail), words };
  if (DEGRADED.has(status)) return { ...degraded(detail), words };
  return { ...refuses(detail), words, isDenial: status === EXIT_FALSE };
}

/** Gives `judge` a way to call programs. All its calls share the timeout. */
export async function askPrograms(
  judge: (call: Call) => Promise<Outcome>,
  bound: ProbeOptions,
): Promise<Outcome> {
  const { prefix = withoutRights(), environment: own = {}, clock = monotonicClock } = bound;
  const untilMs = clock.now() + bound.timeoutMs;
  const looksUpGroups = prefix.includes('--init-groups');
  const before = looksUpGroups ? [...prefix, ...REPORT_BEGIN] : prefix;
  let program: string | undefined;
  const call: Call = async (argv, more) => {
    program = argv.find((word) => word !== 'setpriv' && !word.startsWith('-'));
    const environment = { ...own, ...more };
    const { status, stdout, stderr } = await run([...before, ...argv], {
      ...bound,
      timeoutMs: untilMs - clock.now(),
      environment,
      keep: 'end',
      alone: true,
    });
    const clean = (text: string) => hideValues(text, own).trim();
    return { status, stdout: clean(stdout), stderr: clean(stderr.replace(BEGUN, '')) };
  };
  try {
    return await judge(call);
  } catch (error) {
    bound.signal.throwIfAborted();
    if (!(error instanceof HoldfastError)) return cannotRun(String(error));
    const reason = `${program}: ${PROBLEMS[error.code].cause}`;
    if (error.code !== 'COMMAND_TIMED_OUT') return cannotRun(reason);
    return looksUpGroups && error.context['stderr'] === ''
      ? cannotRun(`${program}: the lookup of its user did not end`)
      : silent(reason);
  }
}
