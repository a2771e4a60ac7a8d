/** Every history of two servers and a witness within the wider bounds. */
import { describe, expect, it } from 'vitest';
import { explore } from './explorer.ts';
import { WIDE } from './scopes.ts';

describe('two servers and a witness', () => {
  for (const scope of WIDE) {
    it(`keep every rule of Raft: ${scope.name}`, () => {
      const { story, landmarks } = explore(scope);
      expect(story).toEqual([]);
      expect(landmarks).toContain(`a leader of term ${scope.led ? 3 : 2}`);
    });
  }
});
