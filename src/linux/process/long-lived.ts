/**
 * Starts a long-running process: an application, or the guardian. It gets its own session, so a signal to the daemon's
 * process group does not reach it. Short commands use `run.ts`.
 */

import { open } from '../files.ts';
import { inCgroup } from './cgroup.ts';
import { type Ending, type Launched, launch, requireProgram } from './launch.ts';
import { isRunning, type ProcessMark } from './process.ts';
import { commandEnvironment, type RunOptions } from './run.ts';

export type LongLived = Omit<Launched, 'output' | 'errors'> & {
  /** Null unless the pipes were asked for. */
  readonly pipes: Pipes | null;
};

export type Pipes = {
  readonly input: NodeJS.WritableStream;
  readonly output: NodeJS.ReadableStream;
  readonly errors: NodeJS.ReadableStream;
};

export type LongLivedOptions = Pick<RunOptions, 'environment' | 'baseEnvironment'> & {
  readonly argv: readonly string[];
  readonly directory?: string | null;
  /** The program does not start if this signal aborts first. */
  readonly signal?: AbortSignal | undefined;
  /** Joined before the program runs, so that nothing it starts is ever outside. */
  readonly cgroup?: string | null;
  /** A file for both outputs, appended to; or pipes to this process, one for its input among them. */
  readonly output:
    | { readonly kind: 'file'; readonly path: string; readonly input?: 'pipe' | 'nothing' }
    | { readonly kind: 'pipes' };
};

/** @throws HoldfastError COMMAND_NOT_FOUND, COMMAND_NOT_STARTED */
export async function startLongLived(options: LongLivedOptions): Promise<LongLived> {
  const { mark, ended, input, output, errors, unref } = await begin(options);
  const all = input !== null && output !== null && errors !== null;
  return { mark, ended, input, pipes: all ? { input, output, errors } : null, unref };
}

const LOOK_EVERY_MS = 100;

/** A process that an earlier daemon started. It is no child, so a poll finds its end, and its status stays unknown. */
export function adoptLongLived(mark: ProcessMark): LongLived {
  const { promise: ended, resolve } = Promise.withResolvers<Ending>();
  const poll = setInterval(() => {
    if (isRunning(mark)) return;
    clearInterval(poll);
    resolve({ status: null, signal: null });
  }, LOOK_EVERY_MS).unref();
  return { mark, ended, input: null, pipes: null, unref: () => {} };
}

async function begin({ argv, ...options }: LongLivedOptions): Promise<Launched> {
  const { cgroup = null, output, directory = null, signal } = options;
  const environment = {
    ...(options.baseEnvironment ?? commandEnvironment()),
    ...options.environment,
  };
  const wanted = { environment, directory, signal };
  const command = cgroup === null ? argv : inCgroup(cgroup, argv);
  const input = output.kind === 'pipes' ? 'pipe' : (output.input ?? 'nothing');
  const opening = output.kind === 'pipes' ? null : open(output.path, 'a', 0o640);
  // The shell would be started, and only end with status 127 a moment later.
  const checking = cgroup === null ? null : requireProgram({ argv, ...wanted });
  try {
    const [log] = await Promise.all([opening, checking]);
    return await launch({ argv: command, ...wanted, input, output: log?.fd ?? 'pipes' });
  } finally {
    // The program may run already, so its caller must not wait for a disk now.
    opening?.then((log) => log.close()).catch(() => undefined);
  }
}
