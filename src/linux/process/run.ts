/**
 * Runs one short command to its end, without a shell.
 *
 * A command that touches a dead disk may never return, and may not even be killable. So at the deadline `run` kills
 * the process group and answers without waiting for it.
 */

import { constants } from 'node:os';
import { resolve as resolvePath } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { LONGEST_PROGRAM_MESSAGE, shortened } from '../../lib/shortened.ts';
import { monotonicClock as clock } from '../clock.ts';
import { abortable, withDeadline } from '../deadline.ts';
import { access, constants as modes } from '../files.ts';
import { type Launched, launch, type Pipe } from './launch.ts';
import { processStat, sendSignal } from './process.ts';

export type RunOptions = {
  /** Aborting kills the command; `run` then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Written to the command's standard input, which is then closed. */
  readonly input?: string;
  /** Added to `baseEnvironment`. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Default: `commandEnvironment`. */
  readonly baseEnvironment?: Readonly<Record<string, string>> | undefined;
  readonly timeoutMs: Millis;
  /** Counts the timeout. Default: the monotonic clock. */
  readonly clock?: Clock | undefined;
  /** Where it runs; without: where the daemon does. */
  readonly directory?: string | null;
  /** `all` (default) fails if the output is too long. `end` keeps only the end of it. */
  readonly keep?: 'all' | 'end';
  /** Kills the rest of its process group when it exits. */
  readonly alone?: boolean;
};

export type Completion = {
  /** The exit status; 128 + number when a signal ended the command, as shells count it. */
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
};

/** The limit of both outputs together, with `keep: 'all'`. */
const ALL_BYTES = 4 * 1024 * 1024;
/** How much of each output is kept, with `keep: 'end'`. */
const END_BYTES = 64 * 1024;
/** Output beyond `ALL_BYTES` is read slowly, so that it cannot starve the event loop. */
const LISTEN_EVERY_MS: Millis = 5;

/** A background child may keep the pipes open; what the command itself wrote is there at once. */
const DRAIN_MS: Millis = 200;

/**
 * Sets English messages, and adds the sbin directories to PATH. The size of the thread pool is not passed on.
 *
 * `su` and `runuser -l` ask logind for a session, which moves their command out of its cgroup. No freeze and no
 * kill would reach it there. The session class `none` prevents that: a newer systemd opens no session for it, and an
 * older one refuses the unknown class, which PAM ignores (pam_systemd(8)).
 */
export function commandEnvironment(): Record<string, string | undefined> {
  const path = process.env['PATH'] ?? '';
  return {
    ...process.env,
    UV_THREADPOOL_SIZE: undefined,
    LC_ALL: 'C',
    XDG_SESSION_CLASS: 'none',
    PATH: `${path}:/usr/local/sbin:/usr/sbin:/sbin:/usr/bin:/bin`,
  };
}

/** Whether `run` would find the program. */
export async function isInstalled(program: string): Promise<boolean> {
  for (const path of new Set(searchPath().map((directory) => resolvePath(directory, program)))) {
    if ((await access(path, modes.X_OK).catch(() => false)) !== false) return true;
  }
  return false;
}

/** The directories in which a command's program is looked for. */
export function searchPath(): readonly string[] {
  return (commandEnvironment()['PATH'] ?? '').split(':').filter((directory) => directory !== '');
}

/**
 * Returns the status and the output. A status other than 0 is no error here.
 *
 * @throws HoldfastError COMMAND_NOT_FOUND, COMMAND_NOT_STARTED, COMMAND_TIMED_OUT, COMMAND_OUTPUT_TOO_LARGE; the
 *   signal's reason when it aborts.
 */
export async function run(argv: readonly string[], options: RunOptions): Promise<Completion> {
  options.signal?.throwIfAborted();
  const { timeoutMs, signal: outer } = options;
  const mostBytes = options.keep === 'end' ? END_BYTES : ALL_BYTES;
  const [stdout, stderr] = [new Tail(mostBytes), new Tail(mostBytes)];
  const context = { command: argv.join(' ') };
  const over = new AbortController();
  const starting = launch({
    argv,
    signal: over.signal,
    environment: { ...(options.baseEnvironment ?? commandEnvironment()), ...options.environment },
    directory: options.directory ?? null,
    input: options.input === undefined ? 'nothing' : 'pipe',
    output: 'pipes',
  });
  const { promise: status, resolve, reject } = Promise.withResolvers<number>();
  const read = (pipe: Pipe | null, into: Tail) =>
    pipe?.on('data', (chunk: Buffer) => {
      into.add(chunk);
      if (stdout.seenBytes + stderr.seenBytes <= ALL_BYTES) return;
      if (options.keep !== 'end') reject(new HoldfastError('COMMAND_OUTPUT_TOO_LARGE', context));
      pipe.pause();
      setTimeout(() => pipe.resume(), LISTEN_EVERY_MS);
    });
  const attend = (child: Launched): Promise<number> => {
    read(child.output, stdout);
    read(child.errors, stderr);
    return statusOf(child, options);
  };
  starting.then(attend).then(resolve, reject);
  const work = (signal: AbortSignal) => abortable(status, signal);
  const late = (): never => {
    const printed = shortened(stderr.text.trim(), LONGEST_PROGRAM_MESSAGE);
    throw new HoldfastError('COMMAND_TIMED_OUT', { ...context, timeoutMs, stderr: printed });
  };
  try {
    await withDeadline({ clock: options.clock ?? clock, timeoutMs, outer, work, late });
    return { status: await status, stdout: stdout.text, stderr: stderr.text };
  } catch (error) {
    over.abort(error);
    starting.then(abandon, () => {}); // it never started
    throw error;
  }
}

/** Keeps the last `mostBytes` of an output, rounded up to whole chunks. */
class Tail {
  seenBytes = 0;
  readonly #chunks: Buffer[] = [];
  #excessBytes: number;

  constructor(mostBytes: number) {
    this.#excessBytes = -mostBytes;
  }

  get text(): string {
    return Buffer.concat(this.#chunks).toString('utf8');
  }

  add(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.seenBytes += chunk.length;
    this.#excessBytes += chunk.length;
    while (this.#excessBytes >= (this.#chunks[0]?.length ?? Infinity)) {
      this.#excessBytes -= this.#chunks.shift()?.length ?? 0;
    }
  }
}

/** Writes the input, and waits for the exit and for the end of the output. */
async function statusOf(child: Launched, { input = '', alone }: RunOptions): Promise<number> {
  // A broken pipe is no failure here: the status says enough.
  for (const pipe of [child.input, child.output, child.errors]) pipe?.on('error', () => {});
  child.input?.end(input);
  const closed = [child.output, child.errors].map(
    (pipe) => pipe && new Promise((resolve) => pipe.once('close', resolve)),
  );
  const { status, signal } = await child.ended;
  if (alone) killGroupOf(child);
  const work = () => Promise.all(closed).then(() => true);
  const isDrained = await withDeadline({ clock, timeoutMs: DRAIN_MS, work, late: () => false });
  // A stalled loop runs the timer before it has looked at the pipes. It reads them once between two turns.
  if (!isDrained) await turn().then(() => turn());
  release(child);
  return status ?? 128 + (signal === null ? 0 : constants.signals[signal]);
}

/** Kills the process group and lets go of the child: it may be in the kernel and stay there. */
function abandon(child: Launched): void {
  killGroupOf(child);
  release(child);
  child.unref();
}

export function killGroupOf(child: Launched): void {
  const { pid, startTicks } = child.mark;
  const founder = processStat(pid);
  if (founder === null || founder.startTicks === startTicks) sendSignal(-pid, 'SIGKILL');
}

function release({ output, errors }: Launched): void {
  output?.destroy();
  errors?.destroy();
}
