/**
 * The core in a hostile world, seed by seed. HOLDFAST_SEEDS sets how many seeds are run,
 * HOLDFAST_FIRST_SEED where they begin; a failing seed alone is `HOLDFAST_SEEDS=1` from it.
 * `simulation.wide.test.ts` has more seeds, and the controls.
 */
import { expect, test } from 'vitest';
import { runSeed } from './simulation/run.ts';
import { checkSeeds } from './simulation/seeds.ts';

const SEEDS = Number(process.env['HOLDFAST_SEEDS'] ?? 30);
const FIRST_SEED = Number(process.env['HOLDFAST_FIRST_SEED'] ?? 1);

test(`no seed of ${SEEDS} breaks an invariant or fails to recover`, () => {
  checkSeeds({ first: FIRST_SEED, seeds: SEEDS });
});

/** Seeds that reach a rare situation, each with the mistake that it would reveal. */
const KEPT: readonly (readonly [number, string])[] = [
  [111, 'a voter that an uncommitted change leaves out does not campaign, and nobody else can win'],
  [124, 'a compaction moves the place of the configuration in force'],
  [1257, 'the same, in the middle of a joint configuration'],
];

test.each(KEPT)('seed %i: %s', (seed) => {
  expect(runSeed(seed).violations).toEqual([]);
});

test('the same seed gives the same history, step by step', () => {
  const twice = [11, 12, 13, 14].map((seed) => [runSeed(seed), runSeed(seed)] as const);
  for (const [first, second] of twice) expect(second).toEqual(first);
  expect(new Set(twice.map(([{ trace }]) => trace)).size).toBe(twice.length);
});
