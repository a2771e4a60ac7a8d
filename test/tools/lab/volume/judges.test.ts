/** The judges of lost lines and of crashes, and their negative controls. */
import { expect, it } from 'vitest';
import { kernelCrashes, lostLines } from './judges.ts';

const LINE = 'node3-append-7 1';
const WRITER = { name: 'node3-append-7', notes: [{ value: 1, beganAt: 0, endedAt: 1 }] };

it('a line is found after a write that a kill has cut', () => {
  expect(lostLines([WRITER], `\nnode3-app\n${LINE}\n`)).toEqual([]);
});

it.each([
  ['is missing', 'node3-append-7 2\n'],
  ['is only the start of another one', `${LINE}0\n`],
  ['has lost its start to zeros', `\0\0\0${LINE}\n`],
  ['is overwritten in part', `node1-${LINE.slice(6)}\n`],
])('a line is lost if it %s', (_, text) => {
  expect(lostLines([WRITER], text)).toEqual([LINE]);
});

it('a panic counts, unless the guest could not open its disk after a reset', () => {
  const panic = 'Kernel panic - not syncing: Segfault with no mm';
  const failedReboot = `sysrq: Resetting\nubda: Can't open "disks/state1": errno = 11\n${panic}\n`;
  expect(kernelCrashes(failedReboot)).toEqual([]);
  expect(kernelCrashes(`${failedReboot}gfs2: withdrawing\n${panic}\n`)).toEqual([panic]);
});
