/** Every scope of three cores to its end, the costly controls, and the first states of each wide scope. */
import { expect, test } from 'vitest';
import { keyOf } from './catalogue.ts';
import { CONTROLS, checkControl, checkScope, walk } from './checks.ts';
import { Explorer } from './explorer.ts';
import { SCOPES, WIDE } from './scopes.ts';
import { story } from './story.ts';

const WIDE_STATES = 1_000_000;

let total = 0;

for (const scope of SCOPES) {
  test(`${scope.name}: ${scope.about}`, () => {
    total += checkScope(scope);
  });

  test(`states with one fingerprint behave alike in ${scope.name}`, () => {
    expect(walk(scope.name, keyOf)).toBe('alike');
  });
}

test('the scopes hold at least a million states', () => {
  expect(total).toBeGreaterThan(1_000_000);
});

for (const control of CONTROLS.filter(({ isCostly }) => isCostly)) {
  test(`control: ${control.sabotage} breaks ${control.finds} in ${control.scope}`, () => {
    checkControl(control);
  });
}

for (const scope of WIDE) {
  test(`${scope.name}: ${scope.about}`, () => {
    const explorer = new Explorer(scope, 'none', { maxStates: WIDE_STATES });
    const { finding } = explorer.run();
    expect(finding === null ? '' : story(explorer, finding)).toBe('');
  });
}
