/** A small block device in memory: a loop device on a file without a name. Reference: loop(4). */
import { HoldfastError } from '../../lib/error.ts';
import { constants, open } from '../files.ts';
import { ioctl } from './sg-io.ts';
import { numberIn } from './superblock.ts';

const O_TMPFILE = 0o20_000_000 | constants.O_DIRECTORY;
const LOOP_CTL_GET_FREE = 0x4c82;
const LOOP_CONFIGURE = 0x4c0a;
const CONFIG = { bytes: 304, flagsAt: 60, autoclear: 4 } as const;
/** Another program may take the free device first. */
const ATTEMPTS = 10;

/**
 * The device vanishes when `use` has ended and nothing else has it open. `use` gets its number, such as `7:0`.
 *
 * @throws HoldfastError MAP_REFUSED; the errors of the system
 */
export async function withMemoryDevice(
  content: Uint8Array,
  use: (number: string) => Promise<void>,
): Promise<void> {
  await using file = await open('/run', O_TMPFILE | constants.O_RDWR, 0o600);
  await file.writeFile(content);
  await using control = await open('/dev/loop-control', constants.O_RDWR);
  const config = Buffer.alloc(CONFIG.bytes);
  config.writeUInt32LE(file.fd);
  config.writeUInt32LE(CONFIG.autoclear, CONFIG.flagsAt);
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    const index = await ioctl(control.fd, LOOP_CTL_GET_FREE, null);
    await using loop = await open(`/dev/loop${index}`, constants.O_RDWR);
    if ((await ioctl(loop.fd, LOOP_CONFIGURE, config)) === 0)
      return await use(numberIn((await loop.stat()).rdev));
  }
  throw new HoldfastError('MAP_REFUSED', { detail: 'no loop device is free' });
}
