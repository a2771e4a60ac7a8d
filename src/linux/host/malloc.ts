/**
 * Keeps glibc's allocator from holding memory that the process has freed. Both calls are optional: where they are not
 * available, the process only needs more memory.
 *
 * Reference: mallopt(3), malloc_trim(3).
 */
import { nativeModule } from '../native.ts';

const M_ARENA_MAX = -8;

/** Each thread of the pool would keep free memory in an arena of its own. Call this before the pool has work. */
export function shareMallocArenas(): void {
  call('int mallopt(int parameter, int value)', M_ARENA_MAX, 1);
}

/** Returns free pages to the kernel. */
export function trimMalloc(): void {
  call('int malloc_trim(size_t pad)', 0);
}

function call(prototype: string, ...values: readonly number[]): void {
  try {
    nativeModule().load('libc.so.6').func(prototype)(...values);
  } catch {
    // There are no native calls, or the C library is not glibc.
  }
}
