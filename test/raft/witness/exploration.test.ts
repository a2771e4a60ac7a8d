/** Every history of two servers and a witness within small bounds. */
import { describe, expect, it } from 'vitest';
import { explore } from './explorer.ts';
import { SCOPES } from './scopes.ts';

describe('two servers and a witness', () => {
  for (const scope of SCOPES) {
    it(`keep every rule of Raft: ${scope.name}`, () => {
      const { story, landmarks } = explore(scope);
      expect(story).toEqual([]);
      expect(landmarks).toContain(`a leader of term ${scope.led ? 3 : 2}`);
    });
  }

  it('get two leaders from a store that does not compare', () => {
    const scope = { name: '', led: false, inFlight: 0, budget: { timeout: 2 }, compares: false };
    expect(explore(scope).story.at(-1)).toMatch(/^ElectionSafety/);
  });
});
