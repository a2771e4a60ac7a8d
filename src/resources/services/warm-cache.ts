/**
 * Reads PostgreSQL's tables and indexes into the kernel's page cache. A server that begins with an empty cache fetches
 * one page at a time, and a disk delivers whole files many times faster.
 *
 * It reads nothing of a larger database, because the files would push each other and the pages in use out of the cache.
 */
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { usableMemoryBytes } from '../../linux/host/memory.ts';
import { runInBackground } from '../../linux/process/background.ts';

const SHARE_OF_MEMORY = 0.5;
/** By then, the clients have fetched what they need. */
const TIMEOUT_MS: Millis = 3_600_000;
const TOO_LARGE = 3;
/** $0 is the data directory, and $1 the limit in KiB. The name of a relation's file begins with a digit. */
const READ_RELATIONS = `limit=$1
set -- "$0/base" "$0/global" "$0/pg_tblspc"
[ "$(du -skcL "$@" | tail -n 1 | cut -f 1)" -le "$limit" ] || exit ${TOO_LARGE}
find -L "$@" -type f -name '[0-9]*' -exec cat {} +`;

export type WarmCacheOptions = {
  /** The arguments that switch to the owner of the data, who can plant links among them. */
  readonly prefix: readonly string[];
  /** Abort it when a stop begins. That kills the reader, so that it does not hold the mount. */
  readonly signal: AbortSignal;
  /** Default: the machine's memory, or the limit of the daemon's cgroup. */
  readonly memoryBytes?: number;
};

/** `incomplete`: the reader was aborted, or could not read a file, as when a client has just dropped a table. */
export type Warming = 'complete' | 'too-large' | 'incomplete';

/** A cold cache is no failure of the server, so a reader that fails causes no rejection. */
export async function warmCache(directory: string, options: WarmCacheOptions): Promise<Warming> {
  const { prefix, signal, memoryBytes = usableMemoryBytes() } = options;
  const limitKib = Math.floor((memoryBytes * SHARE_OF_MEMORY) / 1_024);
  const argv = [...prefix, 'sh', '-c', READ_RELATIONS, directory, `${limitKib}`];
  try {
    const status = await runInBackground(argv, { signal, timeoutMs: TIMEOUT_MS });
    if (status === TOO_LARGE) return 'too-large';
    return status === 0 ? 'complete' : 'incomplete';
  } catch (error) {
    if (signal.aborted || error instanceof HoldfastError) return 'incomplete';
    throw error;
  }
}
