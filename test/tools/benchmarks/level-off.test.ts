import { expect, it } from 'vitest';
import { levelOff } from '../../../benchmarks/level-off.ts';

const series = (...all: number[]) => all.map((privateMb, at) => ({ moves: 100 * at, privateMb }));

it('finds the level of a series that wavers after its growth', () => {
  const samples = series(90, 120, 135, 146, 149, 152, 147, 150, 151, 148, 150);
  expect(levelOff(samples)).toEqual({ moves: 300, privateMb: 150 });
});

it('finds no level in a leak', () => {
  expect(levelOff(series(90, 130, 134, 138, 142, 146, 150, 154, 158, 162, 166))).toBeNull();
});
