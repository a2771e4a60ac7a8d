/** A small file as shared memory. Each byte that is stored there outlives the process at once. Reference: mmap(2). */
import { closeSync, constants, fstatSync, openSync, writeFileSync } from 'node:fs';
import { HoldfastError } from '../lib/error.ts';
import { lastError, nativeModule } from './native.ts';

const READ_AND_WRITE = 3;
const MAP_SHARED = 1;

/** A new file holds zeros. The mapping lasts as long as the process. @throws HoldfastError NATIVE_CALLS_UNAVAILABLE */
export function mapFile(path: string, bytes: number): Buffer {
  const koffi = nativeModule();
  const library = koffi.load('libc.so.6');
  const mmap = library.func(
    'void *mmap(void *at, size_t n, int access, int flags, int fd, long from)',
  );
  const fd = openSync(path, constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW, 0o600);
  try {
    // A write takes the page now. On a full file system, a later store would end the process with SIGBUS.
    if (fstatSync(fd).size < bytes) writeFileSync(fd, Buffer.alloc(bytes));
    const memory = mmap(null, bytes, READ_AND_WRITE, MAP_SHARED, fd, 0);
    if (BigInt.asIntN(64, koffi.address(memory)) === -1n) {
      throw new HoldfastError('NATIVE_CALLS_UNAVAILABLE', { path, mmap: lastError() });
    }
    return Buffer.from(koffi.view(memory, bytes));
  } finally {
    closeSync(fd);
  }
}
