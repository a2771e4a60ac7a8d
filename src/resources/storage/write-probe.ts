/** Writes and syncs a file, as an application would. It leaves nothing in the directory. */
import { openNameless } from '../../linux/disk/ext-errors.ts';

const PROBE_BYTES = 4_096;

export async function writeProbe(directory: string): Promise<void> {
  await using file = await openNameless(directory);
  await file.write(Buffer.alloc(PROBE_BYTES, 'holdfast'));
  await file.sync();
}
