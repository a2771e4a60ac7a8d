/** What the tests ask of a range of seeds. */
import { expect } from 'vitest';
import { runSeed } from './run.ts';

export function checkSeeds({
  first,
  seeds,
}: {
  readonly first: number;
  readonly seeds: number;
}): void {
  let [elections, reads, committed, changes, restores, takenBack] = [0, 0, 0, 0, 0, 0];
  for (let seed = first; seed < first + seeds; seed += 1) {
    const outcome = runSeed(seed);
    expect(
      outcome.violations,
      `REPRODUCE WITH: HOLDFAST_SEEDS=1 HOLDFAST_FIRST_SEED=${seed}`,
    ).toEqual([]);
    elections += outcome.elections;
    reads += outcome.confirmedReads;
    committed += outcome.committed;
    changes += outcome.changes;
    restores += outcome.restores;
    takenBack += outcome.takenBack;
  }
  // A world in which nothing happens would prove nothing; a few seeds need not hold everything.
  if (seeds < 100) return;
  expect(elections).toBeGreaterThan(seeds);
  expect(reads).toBeGreaterThan(seeds);
  expect(committed).toBeGreaterThan(seeds * 10);
  expect(changes).toBeGreaterThan(seeds);
  expect(restores).toBeGreaterThan(seeds / 4);
  expect(takenBack).toBeGreaterThan(seeds / 100);
}
