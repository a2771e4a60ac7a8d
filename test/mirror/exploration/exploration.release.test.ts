/** Every history of a mirror within the larger bounds. */
import { expect, it } from 'vitest';
import { REAL } from './core.ts';
import { Explorer } from './explorer.ts';
import { LARGE_SCOPES } from './scopes.ts';

it.each(Object.entries(LARGE_SCOPES))('a mirror is safe and heals after %s', (_, scope) => {
  const { worlds, story } = new Explorer(scope, REAL).run();
  expect(story).toBeNull();
  expect(worlds).toBeGreaterThan(100_000);
});
