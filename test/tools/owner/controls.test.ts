/** The negative controls: a rule that cannot fail proves nothing, so each one must report a mutant of the owner. */
import { expect, it } from 'vitest';
import { huntSystem } from '../mutants/system/hunt.ts';
import { OWNER } from '../mutants/system/owner.ts';
import { SCRIPTS } from './named-scripts.ts';
import { play } from './play.ts';
import { RULES } from './rules.ts';

it('has a mutant for each rule', () => {
  expect(new Set(OWNER.map(({ rule }) => rule))).toEqual(new Set(Object.keys(RULES)));
});

it.each(Object.entries(SCRIPTS))('finds nothing without a mutant in: %s', async (_, script) => {
  const { violation, story } = await play(script);
  expect(violation, story()).toBeNull();
});

it.each(OWNER)('catches $name by the rule $rule', async (mutant) => {
  const { outcome, why, by } = await huntSystem(mutant);
  expect(outcome, why).toBe('caught');
  expect(by[0]?.test).toContain(RULES[mutant.rule]);
});
