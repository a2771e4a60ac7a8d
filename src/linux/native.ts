/**
 * Direct calls into the C library, through koffi. A call costs microseconds, and starting a tool costs milliseconds.
 * The library is loaded at the first call.
 *
 * Reference: koffi (https://koffi.dev), errno(3).
 */
import { createRequire } from 'node:module';
import { getSystemErrorName } from 'node:util';
import type { KoffiFunc, LibraryHandle } from 'koffi';
import { HoldfastError } from '../lib/error.ts';
import { inShare, type Share } from './thread-pool.ts';

/** The TypeScript type of one parameter of a C prototype. */
type Argument<P> = P extends `${string}void *${string}`
  ? Uint8Array | null
  : P extends `${string}str *${string}`
    ? readonly (string | null)[]
    : P extends `${string}str ${string}`
      ? string
      : number | bigint;
type Arguments<P> = P extends `${infer First},${infer Rest}`
  ? [Argument<First>, ...Arguments<Rest>]
  : [Argument<P>];

/** -ECANCELED: the signal aborted while the call waited for a thread. */
export const NOT_CALLED = -125;

/**
 * Makes a blocking call on a thread of this share of the pool. A result of -1 becomes the negative errno, as in the
 * kernel, because `lastError` does not see that thread. With a signal, the result may be `NOT_CALLED`.
 */
export function callInThreadPool<T extends unknown[]>(
  turn: Share | { readonly share: Share; readonly signal: AbortSignal | undefined },
  call: KoffiFunc<(...values: T) => number>,
  ...values: T
): Promise<number> {
  const { share, signal } = typeof turn === 'string' ? { share: turn, signal: undefined } : turn;
  const begin = () =>
    new Promise<number>((resolve, reject) => {
      call.async(...values, (error: unknown, answer: number) => {
        if (error) reject(error);
        // koffi keeps the thread's errno only during this callback.
        else resolve(answer === -1 ? -nativeModule().errno() || answer : answer);
      });
    });
  return inShare(share, () => (signal?.aborted ? Promise.resolve(NOT_CALLED) : begin()));
}

const F_SETFD = 2;
const FD_CLOEXEC = 1;

/**
 * The stack of a call in the thread pool, as large as that of any other call. koffi's default is 128 KiB, and
 * libnftables 1.1 overflows that in a listing, which kills the process. Only the pages in use cost memory.
 */
const POOL_STACK_BYTES = 2 * 1024 * 1024;

type Koffi = typeof import('koffi');

const load = createRequire(import.meta.url);
let koffi: Koffi | null = null;
let libc: ReturnType<typeof bind> | null = null;

/** @throws HoldfastError NATIVE_CALLS_UNAVAILABLE when the module does not run on this machine. */
export function nativeModule(): Koffi {
  if (koffi !== null) return koffi;
  try {
    const loaded = load('koffi') as Koffi;
    // koffi refuses settings after its first use, and a process of the tests may load this file more than once.
    if (loaded.config().async_stack_size !== POOL_STACK_BYTES)
      loaded.config({ async_stack_size: POOL_STACK_BYTES });
    koffi = loaded;
    return koffi;
  } catch (cause) {
    throw new HoldfastError('NATIVE_CALLS_UNAVAILABLE', {}, { cause });
  }
}

/** @throws HoldfastError NATIVE_CALLS_UNAVAILABLE */
export function cLibrary() {
  libc ??= bind();
  return libc;
}

/** Where a buffer lies in memory, for structures that carry pointers and for aligned reads. */
export function addressOf(buffer: Buffer): bigint {
  return BigInt(nativeModule().address(buffer));
}

/** Keeps child processes from inheriting the descriptor. */
export function closeOnExec(fd: number): void {
  cLibrary().fcntl(fd, F_SETFD, 'int', FD_CLOEXEC);
}

/** The name of the last call's error ("EPERM"). Only right directly after the call that failed. */
export function lastError(): string {
  const number = nativeModule().errno();
  return number === 0 ? 'no error' : getSystemErrorName(-number);
}

/** Binds C functions that return a number. The types of the arguments follow from the prototype. */
export function binder(library: LibraryHandle) {
  return <P extends string>(prototype: P) =>
    library.func(prototype) as unknown as KoffiFunc<(...values: Arguments<P>) => number>;
}

function bind() {
  const library = nativeModule().load('libc.so.6');
  const call = binder(library);
  return {
    socket: call('int socket(int domain, int type, int protocol)'),
    bind: call('int bind(int fd, const void *address, uint length)'),
    connect: call('int connect(int fd, const void *address, uint length)'),
    listen: call('int listen(int fd, int backlog)'),
    shutdown: call('int shutdown(int fd, int how)'),
    /** Only for calls that wait for nothing, and that glibc has no function for. */
    syscall: call('long syscall(long number, long first, long second, long third)'),
    /** glibc has a function for it only since 2.36. */
    openTree: call('long syscall(long number, long from, str path, long flags)'),
    send: call('long send(int fd, const void *data, size_t length, int flags)'),
    sendto: call(
      'long sendto(int fd, const void *data, size_t n, int flags, const void *to, uint m)',
    ),
    recvfrom: call(
      'long recvfrom(int fd, _Out_ void *data, size_t length, int flags, _Out_ void *from, _Inout_ void *fromLength)',
    ),
    recv: call('long recv(int fd, _Out_ void *data, size_t length, int flags)'),
    setsockopt: call('int setsockopt(int fd, int level, int name, const void *value, uint length)'),
    getsockopt: call(
      'int getsockopt(int fd, int level, int name, _Inout_ void *value, _Inout_ void *length)',
    ),
    adjtimex: call('int adjtimex(_Inout_ void *timex)'),
    ioctl: call('int ioctl(int fd, unsigned long request, void *argument)'),
    close: call('int close(int fd)'),
    exit: call('void _exit(int status)'),
    syncfs: call('int syncfs(int fd)'),
    fanotifyInit: call('int fanotify_init(uint flags, uint eventFlags)'),
    fanotifyMark: call('int fanotify_mark(int fd, uint flags, uint64_t mask, int from, str path)'),
    nameToHandleAt: call(
      'int name_to_handle_at(int from, str path, _Inout_ void *handle, _Out_ void *mountId, int flags)',
    ),
    readlinkat: call('long readlinkat(int from, str path, _Out_ void *text, size_t length)'),
    getxattr: call('long getxattr(str path, str name, _Out_ void *value, size_t length)'),
    statx: call('int statx(int from, str path, int flags, uint mask, _Out_ void *facts)'),
    mlock2: call('int mlock2(uintptr_t from, size_t length, uint flags)'),
    mount: call('int mount(str source, str target, str type, unsigned long flags, str data)'),
    umount2: call('int umount2(str target, int flags)'),
    posixFadvise: call('int posix_fadvise(int fd, int64_t offset, int64_t length, int advice)'),
    fallocate: call('int fallocate(int fd, int mode, int64_t offset, int64_t length)'),
    fcntl: library.func('int fcntl(int fd, int command, ...)'),
    schedSetscheduler: call('int sched_setscheduler(int pid, int policy, const void *param)'),
    pthreadSigmask: call('int pthread_sigmask(int how, const void *set, _Out_ void *old)'),
    schedGetscheduler: call('int sched_getscheduler(int pid)'),
  };
}
