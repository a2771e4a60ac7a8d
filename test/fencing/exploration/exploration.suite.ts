/** Every scope of fencing to its end, each rule switched off, and the first states of each wide scope. */
import { expect, test } from 'vitest';
import { checkHarmless, checkRule, checkScope, titleOf } from './checks.ts';
import { RULES } from './rules.ts';
import { SCOPES, WIDE } from './scope.ts';

const WIDE_STATES = 1_000_000;

let total = 0;

for (const scope of SCOPES) {
  test(`${scope.name}: ${scope.about}`, () => {
    total += checkScope(scope);
  });
}

test('the scopes hold at least a million states', () => {
  expect(total).toBeGreaterThan(1_000_000);
});

for (const rule of RULES) {
  test(titleOf(rule), async () => {
    await checkRule(rule);
  });
}

for (const scope of WIDE) {
  test(`${scope.name}: ${scope.about}`, () => {
    checkHarmless(scope, WIDE_STATES);
  });
}
