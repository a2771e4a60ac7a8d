/**
 * Writes below the file system, as a machine would that believes to own the disk. It takes the last block, which no
 * data need.
 *
 * A failed write proves nothing by itself, because the device may be busy or its path may be down. Only the target's
 * status RESERVATION CONFLICT does, which Linux reports as EBADE. The native laboratory's loop devices turn each
 * failure into EIO. So after any other error, the write is repeated through SG_IO, which shows the status.
 */
import type { Machine } from './lab.ts';

export type StaleWrite = {
  /** `unanswered`: the write has failed, but the target has not said why, or was never asked. */
  readonly verdict: 'written' | 'reservation-conflict' | 'unanswered';
  /** What `dd` or `sg_raw` has printed about it. */
  readonly output: string;
};

const LIMIT_MS = 30_000;
const UNIT_ATTENTION = 6;
const CONFLICT = 'SCSI Status: Reservation Conflict';
/** A preempt and a reset each leave a unit attention, and each of those fails one command. */
const MOST_TRIES = 5;

export async function staleWrite(
  guest: Pick<Machine, 'exec'>,
  device = '/dev/lab/lun0',
): Promise<StaleWrite> {
  const plain = await writeWithDd(guest, device);
  if (plain.verdict !== 'unanswered') return plain;
  const { verdict, output } = await writeWithSgIo(guest, device);
  return { verdict, output: verdict === 'unanswered' ? `${plain.output}; ${output}` : output };
}

async function writeWithDd(guest: Pick<Machine, 'exec'>, device: string): Promise<StaleWrite> {
  const lastBlock = `$(($(blockdev --getsize64 ${device}) / 4096 - 1))`;
  const command = `dd if=/dev/zero of=${device} bs=4096 count=1 seek=${lastBlock} oflag=direct conv=nocreat,notrunc`;
  const answer = await guest.exec(command, LIMIT_MS);
  const lines = answer.output.trim().split('\n');
  const output = lines.find((line) => line.startsWith('dd: ')) ?? lines.at(-1) ?? '';
  if (answer.status === 0) return { verdict: 'written', output };
  const isConflict = /error writing.*Invalid exchange/.test(output);
  return { verdict: isConflict ? 'reservation-conflict' : 'unanswered', output };
}

async function writeWithSgIo(guest: Pick<Machine, 'exec'>, device: string): Promise<StaleWrite> {
  const write10 = `size=$(blockdev --getss ${device}) &&
    last=$(printf %08x $(($(blockdev --getsize64 ${device}) / size - 1)) | sed 's/../& /g') &&
    sg_raw --send=$size --infile=/dev/zero ${device} 2a 00 $last 00 00 01 00`;
  let answer = await guest.exec(write10, LIMIT_MS);
  for (let tries = 1; tries < MOST_TRIES && answer.status === UNIT_ATTENTION; tries += 1)
    answer = await guest.exec(write10, LIMIT_MS);
  const output = answer.output.trim().replaceAll(/\s+/g, ' ');
  if (output.includes(CONFLICT)) return { verdict: 'reservation-conflict', output: CONFLICT };
  // On a dead path, the tools of sg3-utils may end with status 0.
  const isWritten = answer.status === 0 && output === 'SCSI Status: Good';
  return { verdict: isWritten ? 'written' : 'unanswered', output };
}
