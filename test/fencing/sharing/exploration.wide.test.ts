/** Every history of a volume's disk within small bounds. `exploration.suite.ts` has the larger scopes. */
import { describe, expect, it } from 'vitest';
import { patched, REAL } from '../exploration/protocol.ts';
import { Explorer } from './explorer.ts';
import { RULES, SCOPES, type Scope } from './scopes.ts';

const scopes = Object.entries<Scope>(SCOPES).filter(([, { isLong }]) => !isLong);

describe('the shared disk', () => {
  it.each(scopes)('comes to no harm in the scope %s', (_, scope) => {
    const { ends, story } = new Explorer(scope, REAL).run();
    expect(story).toBeNull();
    expect(ends > 0).toBe(scope.outsider === undefined || scope.outsider === 'group');
  });

  it.each(RULES)('needs the rule: %s', async (_, scope, harm, without) => {
    const explorer =
      typeof without === 'string'
        ? new Explorer(SCOPES[scope], REAL, without)
        : new Explorer(SCOPES[scope], await patched(without));
    expect(explorer.run(harm).story?.at(-1)).toBe(harm);
  });
});
