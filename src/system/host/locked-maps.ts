/**
 * Keeps the code of this process in memory. A failover runs code that has slept for months; on a
 * machine that is short of memory the kernel has dropped it, and reads it from a disk that is as busy
 * as the machine. So every map of a file that nobody writes (the runtime, its libraries) is locked.
 *
 * Never `mlockall`: it would take V8's own reservations along, and V8 aborts at its next garbage
 * collection. What the runtime allocates is kept from the swap by the unit (`MemorySwapMax=0`).
 *
 * Reference: mlock2(2), proc_pid_maps(5).
 */
import { readFileSync } from 'node:fs';
import { callInThreadPool, cLibrary, lastError } from '../native.ts';

export type LockedMaps = {
  readonly allowed: boolean;
  readonly megabytes: number;
  /** Why not, or why not all; empty: all of them. */
  readonly reason: string;
};

export type FileMap = { readonly from: bigint; readonly length: number };

/** Addresses of what is mapped from a file and cannot be written. */
export function fileMaps(text: string): readonly FileMap[] {
  return text.split('\n').flatMap((line) => {
    const [range = '', rights = '', , , inode = '0', path = ''] = line.split(/ +/);
    if (inode === '0' || !path.startsWith('/') || rights[0] !== 'r' || rights[1] === 'w') return [];
    const [from = '0', to = '0'] = range.split('-');
    const begin = BigInt(`0x${from}`);
    return [{ from: begin, length: Number(BigInt(`0x${to}`) - begin) }];
  });
}

/** Reads in what is not there yet, on a thread of the pool: the caller goes on meanwhile. */
export async function lockFileMaps(): Promise<LockedMaps> {
  let bytes = 0;
  const said = (reason: string): LockedMaps => {
    return { allowed: reason === '', megabytes: Math.round(bytes / 2 ** 20), reason };
  };
  try {
    for (const map of fileMaps(readFileSync('/proc/self/maps', 'utf8'))) {
      if (!(await lock(map))) return said(whyNot(map));
      bytes += map.length;
    }
    return said('');
  } catch (error) {
    return said(String(error));
  }
}

async function lock({ from, length }: FileMap): Promise<boolean> {
  return (await callInThreadPool(cLibrary().mlock2, from, length, 0)) === 0;
}

/** The error number is the thread's that made the call, so it is made once more here: it fails at once. */
function whyNot({ from, length }: FileMap): string {
  return cLibrary().mlock2(from, length, 0) === 0 ? 'EAGAIN' : lastError();
}
