/**
 * Divides libuv's thread pool, so that calls which hang cannot take the threads of other work.
 *
 * A thread that waits for a dead disk cannot be stopped, and libuv has no priorities. So each kind of call has a share
 * of the threads. A call beyond its share waits here, where it holds no thread. The other threads belong to no share.
 * They serve the Raft log, the daemon's log and the trace, which each make one call at a time.
 *
 * `holdfast.js` sets the size of the pool. Reference: https://docs.libuv.org/en/v1.x/threadpool.html
 */

/** The threads of each share. Together they stay below the pool's 136, and below koffi's limit of 256 calls. */
export const SHARES = {
  /** Disks, and the file systems of groups and applications. */
  storage: 64,
  /** Requests to the kernel's network stack. */
  network: 32,
  /** Starts of programs, and the files of the kernel and the operating system. */
  machine: 16,
  /** The name service. */
  names: 8,
} as const;

export type Share = keyof typeof SHARES;

const free: Record<Share, number> = { ...SHARES };
const waiting: Record<Share, (() => void)[]> = {
  storage: [],
  network: [],
  machine: [],
  names: [],
};

/** Makes the call when the share has a free thread. `call` takes one thread, and must not wait for a share itself. */
export async function inShare<T>(share: Share, call: () => Promise<T>): Promise<T> {
  if (free[share] > 0) free[share] -= 1;
  else await new Promise<void>((resolve) => waiting[share].push(resolve));
  try {
    return await call();
  } finally {
    const next = waiting[share].shift();
    if (next === undefined) free[share] += 1;
    else next();
  }
}

/** No call of this share is under way. */
export function isIdle(share: Share): boolean {
  return free[share] === SHARES[share];
}

/** Such a path leads through a descriptor to any disk. */
const IN_A_PINNED_DIRECTORY = /^\/proc\/\d+\/fd\/\d+\//;
const OF_THE_MACHINE = /^\/(proc|sys|run|etc|usr|s?bin|lib)(\/|$)/;

/** The share for a call that names this path. */
export function shareOf(path: string): Share {
  if (IN_A_PINNED_DIRECTORY.test(path)) return 'storage';
  return OF_THE_MACHINE.test(path) ? 'machine' : 'storage';
}
