/** Every history of a mirror within small bounds, and the negative controls. */
import { expect, it } from 'vitest';
import { CONTROLS } from './controls.ts';
import { REAL } from './core.ts';
import { Explorer } from './explorer.ts';
import { SMALL_SCOPES } from './scopes.ts';
import { HARMS } from './world.ts';

it.each(Object.entries(SMALL_SCOPES))('a mirror is safe and heals after %s', (_, scope) => {
  const { worlds, story } = new Explorer(scope, REAL).run();
  expect(story).toBeNull();
  expect(worlds).toBeGreaterThan(1_000);
});

it.each(Object.entries(CONTROLS))('a mirror needs the rule: %s', (_, { rules, scope, harm }) => {
  expect(new Explorer(scope, rules).run(harm).story?.at(-1)).toBe(HARMS[harm]);
});
