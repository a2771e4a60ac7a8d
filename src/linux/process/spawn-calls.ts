/**
 * posix_spawn(3), pipe2(2) and waitpid(2), called directly. Numbers in, numbers out; what they mean for
 * a process is `launch.ts`.
 *
 * Reference: posix_spawn(3), posix_spawnattr_setflags(3), <spawn.h> of glibc, wait(2).
 */

import { HoldfastError } from '../../lib/error.ts';
import { namesIn, quietly } from '../kernel-files.ts';
import { binder, callInThreadPool, lastError, nativeModule } from '../native.ts';
import { shareOf } from '../thread-pool.ts';

export type SpawnRequest = {
  /** The file; nothing is searched. */
  readonly program: string;
  readonly argv: readonly string[];
  /** `NAME=value` */
  readonly environment: readonly string[];
  readonly directory: string | null;
  /** Descriptors that become 0, 1 and 2; a null input is /dev/null. */
  readonly input: number | null;
  readonly output: number;
  readonly errors: number;
  /** They become 3, 4 and so on. Each must have a higher number than those. */
  readonly descriptors?: readonly number[];
  readonly signal?: AbortSignal | undefined;
};

export type SpawnCalls = ReturnType<typeof bind>;

/** glibc's own are 80, 336 and 128 bytes. */
const STRUCT_BYTES = 1_024;
/** A session of its own; no signal blocked; every signal as at the start of a program. */
const SETSID_SETSIGMASK_SETSIGDEF = 0x80 | 0x08 | 0x04;
const O_RDONLY = 0;
const O_CLOEXEC = 0o2_000_000;
const WNOHANG = 1;
const FIRST_OTHER_FD = 3;
const SPARE_FDS = 64;

let calls: SpawnCalls | null | undefined;

/** Null where the C library cannot be called, or knows too little. Node then forks instead. */
export function spawnCalls(): SpawnCalls | null {
  if (calls === undefined) calls = quietly(bind, null);
  return calls;
}

/** Where the C library cannot change the directory of a child, a shell does. */
function throughShell(request: SpawnRequest): Pick<SpawnRequest, 'program' | 'argv'> {
  const { program, argv, directory } = request;
  if (directory === null) return request;
  const script = 'cd -- "$0" && exec "$@"';
  return { program: '/bin/sh', argv: ['sh', '-c', script, directory, program, ...argv.slice(1)] };
}

/**
 * Each number that is in use, and those that another thread may take before the child starts. It throws if it cannot
 * list them, so that no child starts with them open.
 */
function otherDescriptors(): readonly number[] {
  const used = namesIn('/proc/self/fd').map(Number);
  if (used.length === 0)
    throw new HoldfastError('COMMAND_NOT_STARTED', { reason: '/proc/self/fd cannot be read' });
  const highest = Math.max(...used) + SPARE_FDS;
  return Array.from({ length: highest }, (_, index) => FIRST_OTHER_FD + index);
}

function bind() {
  const call = binder(nativeModule().load('libc.so.6'));
  const spawn = call(
    'int posix_spawn(void *pid, str path, void *actions, void *attributes, str *argv, str *envp)',
  );
  const actionsInit = call('int posix_spawn_file_actions_init(void *actions)');
  const actionsDestroy = call('int posix_spawn_file_actions_destroy(void *actions)');
  const addDup = call('int posix_spawn_file_actions_adddup2(void *actions, int fd, int as)');
  const addOpen = call(
    'int posix_spawn_file_actions_addopen(void *actions, int fd, str path, int flags, int mode)',
  );
  // glibc has these two since 2.29 and 2.34.
  const changeDirectory = 'int posix_spawn_file_actions_addchdir_np(void *actions, str path)';
  const addDirectory = quietly(() => call(changeDirectory), null);
  const closeFrom = 'int posix_spawn_file_actions_addclosefrom_np(void *actions, int from)';
  const addCloseFrom = quietly(() => call(closeFrom), null);
  const addClose = call('int posix_spawn_file_actions_addclose(void *actions, int fd)');
  const attributesInit = call('int posix_spawnattr_init(void *attributes)');
  const setFlags = call('int posix_spawnattr_setflags(void *attributes, short flags)');
  const setDefaults = call('int posix_spawnattr_setsigdefault(void *attributes, const void *set)');
  const setMask = call('int posix_spawnattr_setsigmask(void *attributes, const void *set)');
  const fillSet = call('int sigfillset(void *set)');
  const pipe2 = call('int pipe2(void *ends, int flags)');
  const waitpid = call('int waitpid(int pid, void *status, int options)');

  const every = Buffer.alloc(STRUCT_BYTES);
  fillSet(every);
  const attributes = Buffer.alloc(STRUCT_BYTES);
  attributesInit(attributes);
  setFlags(attributes, SETSID_SETSIGMASK_SETSIGDEF);
  setDefaults(attributes, every);
  setMask(attributes, Buffer.alloc(STRUCT_BYTES));

  /** LevelDB opens the Raft log without O_CLOEXEC. With those descriptors, any user's program could write to it. */
  const closeOthers = (actions: Buffer, first: number): void => {
    if (addCloseFrom !== null) addCloseFrom(actions, first);
    else for (const fd of otherDescriptors()) if (fd >= first) addClose(actions, fd);
  };

  return {
    /** Runs on a thread of the pool. `error` is an errno, 0, or `NOT_CALLED` after an abort. */
    spawn: async (request: SpawnRequest) => {
      const { environment, directory, input, output, errors, descriptors = [] } = request;
      const { program, argv } = addDirectory === null ? throughShell(request) : request;
      const args = [...argv, null];
      const envp = [...environment, null];
      const share = directory === null ? 'machine' : shareOf(directory);
      const actions = Buffer.alloc(STRUCT_BYTES);
      const pid = Buffer.alloc(4);
      actionsInit(actions);
      try {
        if (input === null) addOpen(actions, 0, '/dev/null', O_RDONLY, 0);
        else addDup(actions, input, 0);
        addDup(actions, output, 1);
        addDup(actions, errors, 2);
        for (const [index, fd] of descriptors.entries())
          addDup(actions, fd, FIRST_OTHER_FD + index);
        // This comes first, because the child may hang in its directory with the daemon's disks and pipes open.
        closeOthers(actions, FIRST_OTHER_FD + descriptors.length);
        if (directory !== null) addDirectory?.(actions, directory);
        const error = await callInThreadPool(
          { share, signal: request.signal },
          spawn,
          pid,
          program,
          actions,
          attributes,
          args,
          envp,
        );
        return { error, pid: pid.readInt32LE() };
      } finally {
        actionsDestroy(actions);
      }
    },
    /** Both ends are close-on-exec. Returns the name of the error if it fails. */
    pipe: () => {
      const ends = Buffer.alloc(8);
      if (pipe2(ends, O_CLOEXEC) < 0) return lastError();
      return { read: ends.readInt32LE(0), write: ends.readInt32LE(4) };
    },
    /** Reaps the child; null while it runs. A second call after its end reports status 0. */
    endingOf: (pid: number) => {
      const status = Buffer.alloc(4);
      const answer = waitpid(pid, status, WNOHANG);
      if (answer === 0) return null;
      const word = answer < 0 ? 0 : status.readInt32LE();
      const signal = word & 0x7f;
      return signal === 0 ? { status: (word >> 8) & 0xff, signal: null } : { status: null, signal };
    },
  };
}
