/** One round of the scenario `volume`. `test/tools/lab/volume.release.test.ts` has the other faults. */
import { expect, it } from 'vitest';
import { play } from '../../tools/lab/play.ts';
import { volume } from '../../tools/lab/scripted/volume.ts';

it('three kernels write one GFS2, and an isolated one neither reads nor writes', async () => {
  const { failed, summary } = await play(volume, { fault: 'isolate' });
  expect(failed).toEqual([]);
  expect(summary).toMatchObject({ rounds: 1, lost: 0, staleReads: 0, lateWrites: 0 });
});
