/** Every history of a replicated database within the larger bounds. */
import { describe, expect, it } from 'vitest';
import { REAL } from './core.ts';
import { Explorer } from './explorer.ts';
import { LARGE_SCOPES } from './scopes.ts';

describe('a replicated database', () => {
  it.each(Object.entries(LARGE_SCOPES))('is safe and heals after %s', (_, scope) => {
    const { worlds, story } = new Explorer(scope, REAL).run();
    expect(story).toBeNull();
    expect(worlds).toBeGreaterThan(100_000);
  });
});
