/** Runs every saved script of `regressions/`. */
import { expect, it } from 'vitest';
import { expectGuaranteesKept } from './expect-promises.ts';
import { readRegression, regressionFiles } from './regression.ts';

it('there are such scripts', () => {
  expect(regressionFiles()).not.toEqual([]);
});

it.each(regressionFiles())('%s breaks nothing', async (file) => {
  await expectGuaranteesKept(readRegression(file));
});
