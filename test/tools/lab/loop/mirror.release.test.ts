/** 200 drawn rounds on mirrors. They are ten runs, so that each one fits the time of a test. */
import { expect, it } from 'vitest';
import { chaos, LIMIT } from '../result-of.ts';

const SEEDS = Array.from({ length: 10 }, (_, index) => index + 1);

it.for(SEEDS)('20 rounds on mirrors lose nothing: seed %i', LIMIT, async (seed, { signal }) => {
  const result = await chaos(`--setup mirror --seed ${seed} --rounds 20`, signal);
  expect(result).toMatchObject({ ok: true, lost: 0, findings: [] });
});
