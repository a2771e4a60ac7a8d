/** Tries whether a disk can be a witness. It writes only the test block, and only on a blank disk or a witness. */
import { assertDefined } from '../../../../lib/assert.ts';
import { HoldfastError } from '../../../../lib/error.ts';
import type { Millis } from '../../../../lib/ids.ts';
import { KERNEL_DISKS, RECORD_BLOCK, SwapPath, TEST_BLOCK } from './swap-path.ts';

export type WitnessDisk = {
  readonly paths: readonly string[];
  readonly hasRecord: boolean;
  /** This often, two swaps on each path competed, and exactly one of all won. */
  readonly races: number;
  readonly slowestMs: Millis;
};

const RACES = 100;

/** @throws HoldfastError DISK_NOT_FOUND, DISK_DEVICE_INVALID, and the errors of `SwapPath` */
export async function verifyWitnessDisk(
  disk: string,
  signal: AbortSignal,
  disks = KERNEL_DISKS,
): Promise<WitnessDisk> {
  const paths = await disks.paths(disk);
  if (paths.length === 0) throw new HoldfastError('DISK_NOT_FOUND', { identity: disk });
  if (paths.some((path) => path.includes('nvme'))) {
    throw new HoldfastError('WITNESS_UNSUPPORTED', {
      detail: 'a witness needs a SCSI disk, not NVMe',
    });
  }
  const rivals: SwapPath[] = [];
  try {
    for (const path of [...paths, ...paths]) rivals.push(new SwapPath(await disks.open(path)));
    for (const rival of rivals) await rival.begin(disk, signal);
    const first = assertDefined(rivals[0], 'a path');
    const hasRecord = (await first.read(RECORD_BLOCK, signal)) !== '';
    let expected = await first.read(TEST_BLOCK, signal);
    await first.expectComparing(signal);
    let slowestMs = 0;
    for (let round = 0; round < RACES; round += 1) {
      const beganMs = performance.now();
      expected = await race(rivals, expected, signal);
      slowestMs = Math.max(slowestMs, performance.now() - beganMs);
    }
    await first.swap(TEST_BLOCK, { expected, next: '' }, signal);
    return { paths, hasRecord, races: RACES, slowestMs };
  } finally {
    await Promise.all(rivals.map((rival) => rival.close()));
  }
}

/** Returns the winner's text, which every path must show. */
async function race(
  rivals: readonly SwapPath[],
  expected: string,
  signal: AbortSignal,
): Promise<string> {
  const attempts = rivals.map(async (rival) => {
    const next = crypto.randomUUID();
    return (await rival.swap(TEST_BLOCK, { expected, next }, signal)) ? [next] : [];
  });
  const winners = (await Promise.all(attempts)).flat();
  const seen = await Promise.all(rivals.map((rival) => rival.read(TEST_BLOCK, signal)));
  const [winner = ''] = winners;
  if (winners.length === 1 && seen.every((text) => text === winner)) return winner;
  const detail =
    winners.length === 1
      ? 'a read did not show the last swap'
      : `${winners.length} of ${rivals.length} competing swaps won; run only one test at a time`;
  throw new HoldfastError('WITNESS_UNSUPPORTED', { detail });
}
