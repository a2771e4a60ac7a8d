/**
 * The limits of the strictest documented path to a disk: a LUN that QEMU passes through with qemu-pr-helper.
 * `../devices/qemu-pr-helper.programs.test.ts` compares them with the real helper.
 * Reference: QEMU, docs/interop/pr-helper.rst and scsi/pr-manager-helper.c.
 */
import type { ScsiRequest } from '../../linux/disk/sg-io.ts';

const [RESERVE_IN, RESERVE_OUT] = [0x5e, 0x5f];
const MOST_BYTES = 8_192;

/** Whether the path answers INVALID FIELD IN CDB, and keeps the command from the disk. */
export function isRefusedOnTheWay({ cdb, out, inLength }: ScsiRequest): boolean {
  const [opcode] = cdb;
  if (opcode !== RESERVE_IN && opcode !== RESERVE_OUT) return false;
  const length = cdb
    .slice(opcode === RESERVE_IN ? 7 : 5, 9)
    .reduce((sum, byte) => sum * 256 + byte);
  const buffer = opcode === RESERVE_IN ? inLength : (out?.length ?? 0);
  return length > MOST_BYTES || length > buffer;
}
