/**
 * Starts a process without blocking the event loop.
 *
 * Node's `spawn` forks on the main thread and waits for the exec. On a busy machine that stops the heartbeats long
 * enough to lose the leadership. So a thread of the pool calls posix_spawn(3). Node's `spawn` is the fallback.
 *
 * The child gets its own session, default signals and only the descriptors that it is given. SIGCHLD reports its exit,
 * and a poll each second covers a lost signal.
 *
 * Reference: posix_spawn(3), waitpid(2), signal(7), pipe(2).
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Socket } from 'node:net';
import { constants as machine } from 'node:os';
import { join, resolve } from 'node:path';
import { getSystemErrorName } from 'node:util';
import { isMainThread } from 'node:worker_threads';
import { assertDefined } from '../../lib/assert.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { mayComeByItself, mountTables } from '../disk/file-servers.ts';
import { access, constants, stat } from '../files.ts';
import { withoutProtection } from '../host/out-of-memory.ts';
import { KeyedMutex } from '../keyed-mutex.ts';
import { cLibrary } from '../native.ts';
import { SingleFlight } from '../single-flight.ts';
import { trackFork } from './pending-forks.ts';
import { type ProcessMark, processStat } from './process.ts';
import { type SpawnCalls, spawnCalls } from './spawn-calls.ts';
import { assignments } from './variables.ts';

type Program = {
  readonly argv: readonly string[];
  /** The complete environment. Nothing else is inherited. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly directory: string | null;
};

export type Launch = Program & {
  readonly input: 'pipe' | 'nothing';
  /** Pipes to this process, or a descriptor for both outputs, which stays the caller's. */
  readonly output: 'pipes' | number;
  /** They become its descriptors 3, 4 and so on, and stay the caller's. */
  readonly descriptors?: readonly number[];
  /** A launch may wait for a disk. If this signal aborts meanwhile, the program does not start. */
  readonly signal?: AbortSignal | undefined;
};

export type Ending = { readonly status: number | null; readonly signal: NodeJS.Signals | null };

export type Launched = {
  readonly mark: ProcessMark;
  /** The process has ended; its children may live on, and hold its pipes. */
  readonly ended: Promise<Ending>;
  readonly input: NodeJS.WritableStream | null;
  readonly output: Pipe | null;
  readonly errors: Pipe | null;
  /** This process may end although the other goes on. */
  unref(): void;
};

export type Pipe = NodeJS.ReadableStream & { destroy(): void };

type Child = { readonly pid: number; readonly end: (ending: Ending) => void; holds: boolean };

const LOOK_EVERY_MS: Millis = 1_000;
const { ENOEXEC } = machine.errno;
const children = new Map<number, Child>();
/** One start at a time in each directory, so a dead directory holds one thread. */
const directories = new KeyedMutex();
let looking: NodeJS.Timeout | null = null;

/** @throws HoldfastError COMMAND_NOT_FOUND, COMMAND_NOT_STARTED; the signal's reason when it aborts. */
export async function launch(options: Launch): Promise<Launched> {
  const path = await requireProgram(options);
  const prefix = withoutProtection();
  const whole = { ...options, argv: [...prefix, ...options.argv] };
  const calls = isMainThread ? spawnCalls() : null;
  const start = async (): Promise<Launched> => {
    options.signal?.throwIfAborted();
    return calls === null ? await byNode(whole) : await byKernel(calls, prefix[0] ?? path, whole);
  };
  return await (options.directory === null ? start() : directories.run(options.directory, start));
}

/**
 * ENOENT and EACCES mean that the tool is missing; anything else that the host is short of something. Only
 * the program is named: its arguments may hold a password, and errors reach the history and the logs.
 */
async function notStarted(
  { argv, directory }: Pick<Launch, 'argv' | 'directory'>,
  reason: string,
  cause?: unknown,
): Promise<HoldfastError> {
  const isMissing = reason === 'ENOENT' || reason === 'EACCES';
  const code = isMissing ? await codeOfMissing([directory ?? '/']) : 'COMMAND_NOT_STARTED';
  return new HoldfastError(code, { command: argv[0], reason }, { cause });
}

async function codeOfMissing(places: readonly string[]): Promise<ProblemCode> {
  const tables = await mountTables();
  return places.some((path) => mayComeByItself(path, tables))
    ? 'COMMAND_OUT_OF_REACH'
    : 'COMMAND_NOT_FOUND';
}

/**
 * Finds the program as execvp(3) does, with the child's PATH. A thread checks each path, because it may lie on
 * a dead disk. `byAnother`: another user will run it, so this process need not have access.
 *
 * @throws HoldfastError COMMAND_NOT_FOUND; COMMAND_OUT_OF_REACH where it may come by itself; COMMAND_NOT_STARTED where
 *   its disk does not say
 */
export async function requireProgram(program: Program, byAnother = false): Promise<string> {
  const { argv, environment, directory } = program;
  const [file = ''] = argv;
  if (!file.includes('/')) {
    const places = [...new Set((environment['PATH'] ?? '').split(':'))].map((at) => join(at, file));
    // All at once, to save turns of the loop. A directory that hangs delays only the programs behind it.
    const asked = places.map((path) => ({ path, reason: whyNoProgram(path, false) }));
    for (const { path, reason } of asked) if ((await reason) === null) return path;
    throw new HoldfastError(await codeOfMissing(places), { command: file });
  }
  const named = resolve(directory ?? '.', file);
  const reason = await whyNoProgram(named, byAnother);
  if (reason === null) return named;
  // A disk that fails may answer again: the program is not missing.
  const code = MISSING.has(reason) ? await codeOfMissing([named]) : 'COMMAND_NOT_STARTED';
  throw new HoldfastError(code, { command: file, reason });
}

const MISSING = new Set(['ENOENT', 'ENOTDIR', 'EACCES', 'ELOOP', 'EISDIR', 'ENAMETOOLONG']);
const looks = new SingleFlight<string | null>();

/** The error code of the system, or null: it can be run. */
function whyNoProgram(path: string, byAnother: boolean): Promise<string | null> {
  return looks.ask(`${path} ${byAnother}`, () => lookAt(path, byAnother));
}

async function lookAt(path: string, byAnother: boolean): Promise<string | null> {
  try {
    // Most places in PATH lack the program. Each of those costs one call, and no exception.
    const facts = await stat(path, { throwIfNoEntry: false });
    if (facts === undefined) return 'ENOENT';
    if (!byAnother) await access(path, constants.X_OK);
    if (!facts.isFile()) return 'EISDIR';
    return (facts.mode & 0o111) === 0 ? 'EACCES' : null;
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? String(error.code) : String(error);
    return byAnother && code === 'EACCES' ? null : code;
  }
}

async function byKernel(calls: SpawnCalls, path: string, options: Launch): Promise<Launched> {
  const { argv, directory, environment, signal } = options;
  const input = options.input === 'pipe' ? openPipe(calls, argv) : null;
  const output = options.output === 'pipes' ? openPipe(calls, argv) : null;
  const errors = options.output === 'pipes' ? openPipe(calls, argv) : null;
  const file = typeof options.output === 'number' ? options.output : 0;
  const theirs = {
    input: input?.read ?? null,
    output: output?.write ?? file,
    errors: errors?.write ?? file,
    descriptors: options.descriptors ?? [],
  };
  const [, ...rest] = argv;
  const variables = assignments(environment);
  const start = (program: string, args: readonly string[]) =>
    trackFork(
      calls.spawn({ program, argv: args, environment: variables, directory, signal, ...theirs }),
    );
  let answer = await start(path, argv);
  // The shell runs a script that has no `#!` line.
  if (answer.error === ENOEXEC) answer = await start('/bin/sh', ['sh', path, ...rest]);
  closeAll(input?.read, output?.write, errors?.write);
  if (answer.error !== 0) {
    closeAll(input?.write, output?.read, errors?.read);
    signal?.throwIfAborted();
    throw await notStarted(options, getSystemErrorName(-answer.error));
  }
  // The child is not reaped yet, so /proc has its start time even if it has exited.
  const mark = { pid: answer.pid, startTicks: processStat(answer.pid)?.startTicks ?? 0 };
  const reading = (fd: number) => new Socket({ fd, readable: true, writable: false });
  return {
    mark,
    input: input === null ? null : new Socket({ fd: input.write, readable: false, writable: true }),
    output: output === null ? null : reading(output.read),
    errors: errors === null ? null : reading(errors.read),
    ...watched(answer.pid),
  };
}

function closeAll(...descriptors: readonly (number | undefined)[]): void {
  for (const fd of descriptors) if (fd !== undefined) cLibrary().close(fd);
}

function openPipe(calls: SpawnCalls, argv: readonly string[]) {
  const pipe = calls.pipe();
  if (typeof pipe !== 'string') return pipe;
  throw new HoldfastError('COMMAND_NOT_STARTED', { command: argv[0], reason: pipe });
}

/** Watches the child until it is reaped. */
function watched(pid: number): Pick<Launched, 'ended' | 'unref'> {
  const { promise, resolve: end } = Promise.withResolvers<Ending>();
  const child: Child = { pid, end, holds: true };
  if (children.size === 0) process.on('SIGCHLD', reapAll);
  children.set(pid, child);
  hold();
  reap(child);
  return {
    ended: promise,
    unref: () => {
      child.holds = false;
      hold();
    },
  };
}

function reapAll(): void {
  for (const child of [...children.values()]) reap(child);
}

function reap(child: Child): void {
  const ending = assertDefined(spawnCalls(), 'the calls that started it').endingOf(child.pid);
  if (ending === null) return;
  children.delete(child.pid);
  if (children.size === 0) process.removeListener('SIGCHLD', reapAll);
  hold();
  const { status, signal } = ending;
  child.end({ status, signal: signal === null ? null : signalName(signal) });
}

function signalName(number: number): NodeJS.Signals {
  const found = Object.entries(machine.signals).find(([, value]) => value === number);
  return (found?.[0] ?? 'SIGKILL') as NodeJS.Signals;
}

/** The timer keeps this process alive while it has a child that is not unref'ed. */
function hold(): void {
  if (children.size === 0) {
    clearInterval(looking ?? undefined);
    looking = null;
    return;
  }
  looking ??= setInterval(reapAll, LOOK_EVERY_MS);
  if ([...children.values()].some(({ holds }) => holds)) looking.ref();
  else looking.unref();
}

async function byNode(options: Launch): Promise<Launched> {
  const { argv, environment, directory, output } = options;
  const [file = '', ...args] = argv;
  const out = output === 'pipes' ? 'pipe' : output;
  const child = spawn(file, args, {
    detached: true,
    stdio: [options.input === 'pipe' ? 'pipe' : 'ignore', out, out, ...(options.descriptors ?? [])],
    env: environment,
    ...(directory === null ? {} : { cwd: directory }),
  });
  const ended = new Promise<Ending>((done) => {
    child.once('exit', (status, signal) => done({ status, signal }));
  });
  await once(child, 'spawn').catch(async (error: NodeJS.ErrnoException) => {
    throw await notStarted(options, error.code ?? 'unknown', error);
  });
  const pid = assertDefined(child.pid, 'the pid of a process that was started');
  return {
    mark: { pid, startTicks: processStat(pid)?.startTicks ?? 0 },
    ended,
    input: child.stdin,
    output: child.stdout,
    errors: child.stderr,
    unref: () => child.unref(),
  };
}
