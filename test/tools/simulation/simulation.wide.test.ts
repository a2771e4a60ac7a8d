/** A few more histories of a whole cluster than `simulation.test.ts` has. */
import { describe, expect, it } from 'vitest';
import { printOf } from './controls.ts';
import { expectGuaranteesKept } from './expect-promises.ts';
import { scenarioScript } from './scenarios.ts';
import { scriptOf } from './script.ts';

describe('a cluster under random faults', () => {
  it.each([2, 3])('keeps every promise: npm run sim -- --seed %i', async (seed) => {
    const { acknowledged } = await expectGuaranteesKept(scriptOf({ seed }));
    expect(acknowledged).toBeGreaterThan(0);
  });

  it.each([
    ['living', 1],
    ['members', 1],
    ['namesake', 1],
    ['older namesake', 1],
    ['older cluster', 1],
    ['stubborn starts', 1],
    ['stubborn starts', 2],
  ] as const)('keeps every promise in the scenario "%s", seed %i', async (name, seed) => {
    await expectGuaranteesKept(scenarioScript(name, seed));
  });

  it.each([7, 8])('needs no second interconnect: --family one-network --seed %i', async (seed) => {
    const { failovers } = await expectGuaranteesKept(scriptOf({ seed, family: 'one-network' }));
    expect(failovers).toBeGreaterThan(0);
  });

  it('has one history for each seed', async () => {
    const first = await printOf(2);
    expect(first.lines).toBeGreaterThan(3_000);
    expect(await printOf(2)).toEqual(first);
  });
});
