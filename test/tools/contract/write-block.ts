/** `FenceLab.write` on a real disk. */
import { run } from '../../../src/linux/process/run.ts';

export async function writeBlock(device: string): Promise<'good' | 'reservation-conflict'> {
  const words = ['if=/dev/zero', 'bs=4096', 'count=1', 'seek=256', 'oflag=direct', 'conv=notrunc'];
  const { status, stderr } = await run(['dd', `of=${device}`, ...words], { timeoutMs: 30_000 });
  if (status === 0) return 'good';
  // EBADE, as the block layer names a reservation conflict.
  if (stderr.includes('Invalid exchange')) return 'reservation-conflict';
  throw new Error(stderr);
}
