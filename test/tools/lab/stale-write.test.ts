import { expect, it } from 'vitest';
import type { Answer } from './lab.ts';
import { type StaleWrite, staleWrite } from './stale-write.ts';

const ddFails = (why: string): Answer => ({
  status: 1,
  output: `dd: error writing '/dev/lab/lun0': ${why}\n1+0 records in\n`,
});
const BUSY = ddFails('Device or resource busy');
const EIO = ddFails('Input/output error');
const ATTENTION = { status: 6, output: 'SCSI Status: Check Condition\n' };
const CONFLICT = { status: 24, output: 'SCSI Status: Reservation Conflict \n' };
const GOOD = { status: 0, output: 'SCSI Status: Good \n\n' };
const DEAD_PATH = { status: 0, output: '>>> transport error: Host_status=0x0f\nSCSI Status: Good' };

it.each<[string, Answer[], StaleWrite['verdict']]>([
  ['dd succeeds', [{ status: 0, output: '' }], 'written'],
  ['dd gets EBADE', [ddFails('Invalid exchange')], 'reservation-conflict'],
  ['only SG_IO shows the conflict', [EIO, ATTENTION, CONFLICT], 'reservation-conflict'],
  ['the device is busy, and the target takes the write', [BUSY, GOOD], 'written'],
  ['the path is down', [EIO, DEAD_PATH], 'unanswered'],
  ['unit attentions do not end', [EIO, ...Array(5).fill(ATTENTION)], 'unanswered'],
])('a stale write is judged by the answer of the target: %s', async (_, answers, verdict) => {
  const exec = async () => answers.shift() ?? expect.unreachable();
  expect(await staleWrite({ exec })).toMatchObject({ verdict });
  expect(answers).toEqual([]);
});
