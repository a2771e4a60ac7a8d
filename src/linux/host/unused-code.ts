/**
 * Gives back the pages of Node's binary that only the start has used. They stay in the page cache while the machine has
 * memory, and the kernel maps a page again when it is needed.
 *
 * Reference: madvise(2), proc_pid_smaps(5).
 */
import { readFileSync } from 'node:fs';
import { binder, nativeModule } from '../native.ts';
import { fileMaps } from './locked-maps.ts';

const MADV_DONTNEED = 4;

/** False: native calls do not work here, and the process keeps its size. */
export function unmapUnusedCode(): boolean {
  try {
    const madvise = binder(nativeModule().load('libc.so.6'))(
      'int madvise(uintptr_t from, size_t length, int advice)',
    );
    const maps = readFileSync('/proc/self/smaps', 'utf8').split(/(?<=^VmFlags:.*)\n/m);
    // The loader has written to some read-only maps. Their changes would be lost.
    const unchanged = maps.filter(
      (map) => /^Anonymous: +0 kB/m.test(map) && /^Swap: +0 kB/m.test(map),
    );
    return unchanged
      .flatMap(fileMaps)
      .every(({ from, length }) => madvise(from, length, MADV_DONTNEED) === 0);
  } catch {
    return false;
  }
}
