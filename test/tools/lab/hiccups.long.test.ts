/** Slow is not dead, on real kernels: `npm run lab -- hiccups`. */
import { expect, it } from 'vitest';
import { play } from './play.ts';
import { hiccups } from './scenarios/hiccups.ts';

it('hiccups do no harm, and real faults move the group', { timeout: 1_800_000 }, async () => {
  const { failed, summary } = await play(hiccups);
  expect(failed).toEqual([]);
  expect(summary).toEqual({ hiccups: 9, kills: 0, moves: 0, resets: 0, lost: 0 });
});
