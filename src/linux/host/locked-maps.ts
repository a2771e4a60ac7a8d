/**
 * Keeps the code of this process in memory. A machine that is short of memory drops pages of files, and a failover
 * would have to read them back from a busy disk. So the daemon locks its read-only maps of files.
 *
 * A page is locked from its first use. More than half of Node's binary is never used, and a takeover needs almost no
 * page that the start has not used. Code that has never run may still have to be read from the disk.
 *
 * Never use `mlockall`: it would include V8's reservations, and V8 would abort at its next garbage collection.
 *
 * Reference: mlock2(2), proc_pid_maps(5).
 */
import { readFileSync } from 'node:fs';
import { cLibrary, lastError } from '../native.ts';

const MLOCK_ONFAULT = 1;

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

/** `megabytes` is the size of the locked maps, including their unused pages. */
export function lockFileMaps(): LockedMaps {
  let bytes = 0;
  const result = (reason: string): LockedMaps => {
    return { allowed: reason === '', megabytes: Math.round(bytes / 2 ** 20), reason };
  };
  try {
    for (const { from, length } of fileMaps(readFileSync('/proc/self/maps', 'utf8'))) {
      if (cLibrary().mlock2(from, length, MLOCK_ONFAULT) !== 0) return result(lastError());
      bytes += length;
    }
    return result('');
  } catch (error) {
    return result(String(error));
  }
}
