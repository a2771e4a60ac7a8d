/** The scenarios of volumes, with each fault once, and their controls. */
import { expect, it } from 'vitest';
import { play } from './play.ts';
import { volume } from './scripted/volume.ts';
import { volumeUpkeep } from './scripted/volume-upkeep.ts';
import { FAULTS } from './volume/round.ts';

it('a volume loses nothing through each fault', async () => {
  expect((await play(volume, { runs: FAULTS.length })).failed).toEqual([]);
});

it('two volumes outlast lost daemons, networks and disks', { timeout: 1_200_000 }, async () => {
  expect((await play(volumeUpkeep)).failed).toEqual([]);
});

it('an expelled member returns without a reboot', { timeout: 1_200_000 }, async () => {
  expect((await play(volumeUpkeep, { only: ['wait'] })).failed).toEqual([]);
});

it('without the fence, an isolated member destroys acknowledged lines', async () => {
  const { summary } = await play(volume, { fault: 'isolate', sabotage: 'fence' });
  expect(summary?.['lost']).toBeGreaterThan(0);
  expect(summary?.['lateWrites']).toBeGreaterThan(0);
});

it('without the suspension, an isolated member reads stale data', async () => {
  const { summary } = await play(volume, { fault: 'isolate', sabotage: 'suspend' });
  expect(summary?.['staleReads']).toBeGreaterThan(0);
});
