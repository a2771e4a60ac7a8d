/** Every history of three cores in one small scope, and the cheap controls. `exploration.wide.test.ts` has more. */
import { expect, test } from 'vitest';
import { keyOf } from './catalogue.ts';
import { CONTROLS, checkControl, checkScope, walk } from './checks.ts';
import { scopeOf } from './scopes.ts';

const scope = scopeOf('reads');

test(`${scope.name}: ${scope.about}`, () => {
  checkScope(scope);
});

test(`states with one fingerprint behave alike in ${scope.name}`, () => {
  expect(walk(scope.name, keyOf)).toBe('alike');
});

for (const control of CONTROLS.filter(({ isCostly }) => !isCostly)) {
  test(`control: ${control.sabotage} breaks ${control.finds} in ${control.scope}`, () => {
    checkControl(control);
  });
}
