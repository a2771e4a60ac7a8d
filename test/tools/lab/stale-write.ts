import type { Answer, Machine } from './lab.ts';

const LIMIT_MS = 30_000;

/**
 * Writes below the file system, as a machine would that believes to own the disk. It takes the last block, which no
 * data need. The output is dd's complaint.
 */
export async function staleWrite(guest: Machine, device = '/dev/lab/lun0'): Promise<Answer> {
  const lastBlock = `$(($(blockdev --getsize64 ${device}) / 4096 - 1))`;
  const command = `dd if=/dev/zero of=${device} bs=4096 count=1 seek=${lastBlock} oflag=direct`;
  const { status, output } = await guest.exec(command, LIMIT_MS);
  const lines = output.trim().split('\n');
  return { status, output: lines.find((line) => line.startsWith('dd: ')) ?? lines.at(-1) ?? '' };
}
