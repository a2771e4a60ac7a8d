/**
 * The operations on files that `program-log.ts` builds on. They know nothing of positions or rotations.
 *
 * Reference: fallocate(2), FALLOC_FL_COLLAPSE_RANGE.
 */
import { appendFile, type FileHandle, open, stat } from '../files.ts';
import { callInThreadPool, cLibrary } from '../native.ts';

export const LOG_MODE = 0o640;
/** The kernel cuts out only whole blocks, and none is larger than this. */
export const BLOCK_BYTES = 64 * 1024;
const FALLOC_FL_COLLAPSE_RANGE = 0x08;
const COPY_BYTES = 1024 * 1024;

/** A missing file is empty. */
async function measure(path: string): Promise<{ size: number; blocks: number }> {
  try {
    return await stat(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { size: 0, blocks: 0 };
    throw error;
  }
}

export async function sizeOf(path: string): Promise<number> {
  return (await measure(path)).size;
}

/**
 * The size without holes. A program that has opened /dev/stdout for itself does not append. After a rotation it writes
 * on at its old offset, so the file has a hole and is as long as before.
 */
export async function usedBytesOf(path: string): Promise<number> {
  const { size, blocks } = await measure(path);
  return Math.min(size, blocks * 512);
}

/** Such a hole reads as zeros, which no program has printed. */
export function withoutHoles(text: string): string {
  return text.replace(/\0{16,}/g, '');
}

/** A negative offset counts from the end of the file. */
export async function bytesOf(path: string, offset: number, length: number): Promise<Buffer> {
  if (length <= 0) return Buffer.alloc(0);
  const position = offset < 0 ? (await sizeOf(path)) + offset : offset;
  const file = await open(path, 'r');
  const reading = file.read(Buffer.alloc(length), { position });
  const { buffer, bytesRead } = await reading.finally(() => file.close());
  return buffer.subarray(0, bytesRead);
}

/** Copies the bytes `from` to `to` into a new file. */
export async function copy(
  source: FileHandle,
  from: number,
  to: number,
  path: string,
): Promise<void> {
  const buffer = Buffer.alloc(COPY_BYTES);
  for (let position = from; position < to; position += COPY_BYTES) {
    const length = Math.min(COPY_BYTES, to - position);
    const { bytesRead } = await source.read(buffer, { position, length });
    await appendFile(path, buffer.subarray(0, bytesRead), { mode: LOG_MODE });
  }
}

/** Cuts the first bytes out of the file. False: the file system or the machine cannot do that. */
export async function collapse({ fd }: FileHandle, bytes: number): Promise<boolean> {
  try {
    const { fallocate } = cLibrary();
    return (
      (await callInThreadPool('storage', fallocate, fd, FALLOC_FL_COLLAPSE_RANGE, 0, bytes)) === 0
    );
  } catch {
    return false; // koffi does not load here
  }
}
