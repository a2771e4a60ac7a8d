/** The simulation of `simulation.test.ts` with more seeds. */
import { test } from 'vitest';
import { checkSeeds } from './simulation/seeds.ts';

test('no seed of 5000 breaks an invariant or fails to recover', () => {
  checkSeeds({ first: 1, seeds: 5_000 });
});
