/** One history of a whole cluster, and a few controls. `simulation.wide.test.ts` has more histories. */
import { describe, expect, it } from 'vitest';
import { seekHarm } from './controls.ts';
import { expectGuaranteesKept } from './expect-promises.ts';
import { DIRECTED_FAULTS, FAULTS } from './faults.ts';
import { SCENARIO_NAMES, scenarioScript } from './scenarios.ts';
import { scriptOf } from './script.ts';

it('a cluster under random faults keeps every promise: npm run sim -- --seed 1', async () => {
  const { acknowledged } = await expectGuaranteesKept(scriptOf({ seed: 1 }));
  expect(acknowledged).toBeGreaterThan(0);
});

it.each([
  ['forget-address', /lease|one answer/, 'silenced owners'],
  ['long-lease', /lease|one answer|one application/, 'silenced owners'],
] as const)('control: a checker reports the harm of %s', async (sabotage, rule, scenario) => {
  expect(await seekHarm(scenario, rule.source, [sabotage])).toMatch(rule);
});

describe('the faults', () => {
  it('all happen in some dozens of histories', () => {
    const drawn = new Set<string>();
    for (let seed = 1; seed <= 60; seed += 1) {
      for (const { fault } of scriptOf({ seed }).strikes) drawn.add(fault);
      for (const { fault } of scriptOf({ seed, family: 'witness' }).strikes) drawn.add(fault);
      for (const { fault } of scriptOf({ seed, family: 'living' }).strikes) drawn.add(fault);
      for (const { fault } of scriptOf({ seed, family: 'volume' }).strikes) drawn.add(fault);
      for (const { fault } of scriptOf({ seed, family: 'mirror' }).strikes) drawn.add(fault);
      for (const { fault } of scriptOf({ seed, family: 'replicated' }).strikes) drawn.add(fault);
      for (const { fault } of scriptOf({ seed, family: 'hiccups' }).strikes) drawn.add(fault);
    }
    expect(FAULTS.filter(({ name }) => !drawn.has(name))).toEqual(DIRECTED_FAULTS);
  });

  it('that no family draws all happen in a directed script', () => {
    const scripts = SCENARIO_NAMES.map((name) => scenarioScript(name, 1));
    const struck = new Set(scripts.flatMap(({ strikes }) => strikes.map(({ fault }) => fault)));
    expect(DIRECTED_FAULTS.filter(({ name }) => !struck.has(name))).toEqual([]);
  });
});
