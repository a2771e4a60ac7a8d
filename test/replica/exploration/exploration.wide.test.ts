/** Every history of a replicated database within small bounds, and the negative controls. */
import { describe, expect, it } from 'vitest';
import { CONTROLS } from './controls.ts';
import { REAL } from './core.ts';
import { Explorer } from './explorer.ts';
import { SMALL_SCOPES } from './scopes.ts';
import { HARMS } from './world.ts';

describe('a replicated database', () => {
  it.each(Object.entries(SMALL_SCOPES))('is safe and heals after %s', (_, scope) => {
    const { worlds, story } = new Explorer(scope, REAL).run();
    expect(story).toBeNull();
    expect(worlds).toBeGreaterThan(1_000);
  });

  it.each(Object.entries(CONTROLS))('needs the rule: %s', (_, { rules, scope, harm }) => {
    expect(new Explorer(scope, rules).run(harm).story?.at(-1)).toBe(HARMS[harm]);
  });
});
