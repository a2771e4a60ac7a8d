/** Every named scenario. */
import { expect, it } from 'vitest';
import { expectGuaranteesKept } from './expect-promises.ts';
import { SCENARIO_NAMES, scenarioScript } from './scenarios.ts';

it.each(SCENARIO_NAMES)('the scenario "%s" keeps every promise', async (name) => {
  const { faults } = await expectGuaranteesKept(scenarioScript(name, 1));
  expect(faults).not.toEqual({});
});

it.each([
  ['flushed owners', 2],
  ['stubborn starts', 3],
  ['dead cards', 2],
  ['dead cards', 8],
  ['dead cards', 20],
  ['replacements', 8],
] as const)('the scenario "%s" keeps every promise in seed %i', async (name, seed) => {
  await expectGuaranteesKept(scenarioScript(name, seed));
});

it.each([
  ['all members die', 3],
  ['orphaned mounts', 1],
  ['members without a link', 1],
  ['heirs without a guardian', 1],
  ['paused heirs', 1],
] as const)('"%s" breaks no volume any more if the healing comes early', async (name, seed) => {
  await expectGuaranteesKept({ ...scenarioScript(name, seed), safetyMs: 4_000 });
});
