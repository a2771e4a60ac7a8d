/**
 * Lists the SCSI commands that are in flight on an sg node, from any process.
 *
 * The command of a killed process stays in the kernel and can reach the disk seconds later. The kernel lists it until
 * it ends. Reference: linux/drivers/scsi/sg.c (`sg_proc_debug_helper`).
 */

import { basename } from 'node:path';
import { readFile } from '../files.ts';

const LIST = '/proc/scsi/sg/debug';

/** The operation codes of what `node` (`/dev/sgN`) has on its way; none where this kernel keeps no list. */
export async function commandsUnderWay(node: string): Promise<readonly number[]> {
  const list = await readFile(LIST, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return '';
    throw error;
  });
  return parseUnderWay(list, basename(node));
}

/** A device begins with `>>> device=sg0`; what is on its way says `act:`, what has its answer `rcv:` or `fin:`. */
export function parseUnderWay(list: string, device: string): readonly number[] {
  const section = list.split('>>> device=').find((text) => text.split(/\s/, 1)[0] === device) ?? '';
  const commands = section.matchAll(/\bact: .*\bop=0x([0-9a-f]{2})/g);
  return Array.from(commands, ([, code = '']) => Number.parseInt(code, 16));
}
