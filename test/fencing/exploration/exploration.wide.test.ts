/** The other small scopes of fencing, each to its end, and each rule of these scopes switched off. */
import { test } from 'vitest';
import { checkRule, checkScope, titleOf } from './checks.ts';
import { RULES } from './rules.ts';
import { scopeOf } from './scope.ts';

const SMALL = [
  'two-attackers',
  'two-attackers-5',
  'two-attackers-3',
  'appointed-again-6',
  'appointed-again',
  'late-registration',
  'slow-aborts',
  'no-reset',
  'no-reset-reboot',
  'logins',
];

for (const scope of SMALL.map(scopeOf)) {
  test(`${scope.name}: ${scope.about}`, () => {
    checkScope(scope);
  });
}

for (const rule of RULES.filter(({ scope }) => SMALL.includes(scope))) {
  test(titleOf(rule), async () => {
    await checkRule(rule);
  });
}
