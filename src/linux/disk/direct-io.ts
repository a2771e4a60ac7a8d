/** Reads and writes a block device past every cache of the kernel. Each call throws the errors of the system. */
import { constants, type FileHandle, open } from '../files.ts';
import { addressOf } from '../native.ts';
import { ioctl } from './sg-io.ts';
import { numberIn } from './superblock.ts';

const ALIGNMENT = 4_096;
const BLKSSZGET = 0x1268;
const BLKGETSIZE64 = 0x8008_1272;

/** `claim` writes too, and fails with EBUSY while anything else claims the device. `write` ignores such a claim. */
export type Access = 'read' | 'write' | 'claim';

/** Offsets and lengths must be multiples of 4 KiB. */
export class DirectDevice implements AsyncDisposable {
  readonly #handle: FileHandle;

  private constructor(handle: FileHandle) {
    this.#handle = handle;
  }

  static async open(path: string, access: Access = 'read'): Promise<DirectDevice> {
    const { O_DIRECT, O_EXCL, O_RDONLY, O_RDWR } = constants;
    const flags = { read: O_RDONLY, write: O_RDWR, claim: O_RDWR | O_EXCL }[access];
    return new DirectDevice(await open(path, O_DIRECT | flags));
  }

  /** Such as `8:16`. */
  async number(): Promise<string> {
    return numberIn((await this.#handle.stat()).rdev);
  }

  /** Null: it is no block device. */
  async size(): Promise<{ readonly bytes: number; readonly blockBytes: number } | null> {
    const [bytes, block] = [Buffer.alloc(8), Buffer.alloc(4)];
    if ((await ioctl(this.#handle.fd, BLKGETSIZE64, bytes)) < 0) return null;
    if ((await ioctl(this.#handle.fd, BLKSSZGET, block)) < 0) return null;
    return { bytes: Number(bytes.readBigUInt64LE()), blockBytes: block.readInt32LE() };
  }

  /** The result is shorter if the device ends. */
  async read(offset: number, bytes: number): Promise<Buffer> {
    const buffer = alignedBuffer(bytes);
    const { bytesRead } = await this.#handle.read(buffer, 0, bytes, offset);
    return buffer.subarray(0, bytesRead);
  }

  /** Resolves when the bytes are durable. */
  async write(offset: number, bytes: Uint8Array): Promise<void> {
    const buffer = alignedBuffer(bytes.length);
    buffer.set(bytes);
    await this.#handle.write(buffer, 0, buffer.length, offset);
    await this.flush();
  }

  flush(): Promise<void> {
    return this.#handle.sync();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#handle.close();
  }
}

function alignedBuffer(bytes: number): Buffer {
  const buffer = Buffer.alloc(bytes + ALIGNMENT);
  const from = (ALIGNMENT - Number(addressOf(buffer) % BigInt(ALIGNMENT))) % ALIGNMENT;
  return buffer.subarray(from, from + bytes);
}
