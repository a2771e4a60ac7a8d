/**
 * Runs an nftables script as one atomic transaction. It uses libnftables, or the much slower `nft -f -` if the library
 * cannot be loaded.
 *
 * Library calls are synchronous, so the main thread does the work. But a failed transaction can block for
 * hundreds of milliseconds. After a slow call, a thread of the pool makes the calls for a minute. The socket stays
 * open, because closing it blocks for 16 to 30 ms.
 *
 * Reference: libnftables(3), nft(8).
 */
import { readdirSync } from 'node:fs';
import type { KoffiFunc } from 'koffi';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock as clock } from '../clock.ts';
import { linkOf } from '../kernel-files.ts';
import { KeyedMutex } from '../keyed-mutex.ts';
import { callInThreadPool, closeOnExec, nativeModule } from '../native.ts';
import { run } from '../process/run.ts';

export type NftablesAnswer = {
  readonly ok: boolean;
  readonly output: string;
  readonly error: string;
};

/** Port: performs a script. A refusal of the kernel is an answer, not an exception. */
export type Nftables = {
  readonly name: 'library' | 'command';
  apply(script: string): Promise<NftablesAnswer>;
};

const COMMAND_TIMEOUT_MS: Millis = 5_000;
/** A call that took longer than this is the last one for a while that this thread makes. */
const LONG_MS: Millis = 20;
const POOL_FOR_MS: Millis = 60_000;

type Library = ReturnType<typeof bind>;

/** The library where it can be loaded, else the command. */
export function nftables(): Nftables {
  try {
    return nftablesLibrary();
  } catch {
    // No library on this machine is an ordinary case: the command does the same, more slowly.
    return nftablesCommand;
  }
}

/**
 * `longMs`: see above; 0 makes all calls but the first from another thread.
 *
 * @throws HoldfastError NATIVE_CALLS_UNAVAILABLE when libnftables.so.1 cannot be loaded.
 */
export function nftablesLibrary(longMs = LONG_MS): Nftables {
  const library = bind();
  const context = open(library);
  const mutex = new KeyedMutex();
  let poolUntilMs: Millis = 0;
  const apply = async (script: string): Promise<NftablesAnswer> => {
    const beganMs = clock.now();
    const inPool = beganMs < poolUntilMs;
    const status = inPool
      ? await callInThreadPool('network', library.perform, context, script)
      : library.perform(context, script);
    if (!inPool && clock.now() - beganMs > longMs) poolUntilMs = clock.now() + POOL_FOR_MS;
    return { ok: status === 0, output: library.output(context), error: library.error(context) };
  };
  return { name: 'library', apply: (script) => mutex.run('nft', () => apply(script)) };
}

export const nftablesCommand: Nftables = {
  name: 'command',
  apply: async (script) => {
    const { status, stdout, stderr } = await run(['nft', '-f', '-'], {
      timeoutMs: COMMAND_TIMEOUT_MS,
      input: `${script}\n`,
    });
    return { ok: status === 0, output: stdout, error: stderr };
  },
};

/** The library opens its socket without FD_CLOEXEC; it is found by comparing what is open. */
function open(library: Library): object {
  const before = openSockets();
  const context = library.create(0);
  if (context === null) {
    throw new HoldfastError('NATIVE_CALLS_UNAVAILABLE', { reason: 'no socket for nftables' });
  }
  for (const [socket, fd] of openSockets()) if (!before.has(socket)) closeOnExec(fd);
  library.bufferOutput(context);
  library.bufferError(context);
  return context;
}

/** `socket:[inode]` → descriptor. Numbers alone would not do: the listing itself takes one for a moment. */
function openSockets(): ReadonlyMap<string, number> {
  const all = readdirSync('/proc/self/fd');
  return new Map(all.map((fd) => [linkOf(`/proc/self/fd/${fd}`), Number(fd)]));
}

function bind() {
  const koffi = nativeModule();
  try {
    const library = koffi.load('libnftables.so.1');
    const call = <R, A extends unknown[] = [context: object]>(prototype: string) =>
      library.func(prototype) as unknown as KoffiFunc<(...values: A) => R>;
    return {
      create: call<object | null, [flags: number]>('void *nft_ctx_new(uint32_t flags)'),
      bufferOutput: call('int nft_ctx_buffer_output(void *context)'),
      bufferError: call('int nft_ctx_buffer_error(void *context)'),
      output: call<string>('const char *nft_ctx_get_output_buffer(void *context)'),
      error: call<string>('const char *nft_ctx_get_error_buffer(void *context)'),
      perform: call<number, [context: object, script: string]>(
        'int nft_run_cmd_from_buffer(void *context, const char *script)',
      ),
    };
  } catch (cause) {
    throw new HoldfastError('NATIVE_CALLS_UNAVAILABLE', { library: 'libnftables.so.1' }, { cause });
  }
}
