/** A sample of the owner's random test. `npm run sim:owner -- --seeds 1 --first SEED` shrinks a seed that fails. */
import { expect, it } from 'vitest';
import { play } from './play.ts';
import { scriptOf } from './script.ts';

const SEEDS = 150;

it(`breaks no rule in the first ${SEEDS} seeds`, async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const { violation } = await play(scriptOf(seed));
    expect(violation, `seed ${seed}`).toBeNull();
  }
});
