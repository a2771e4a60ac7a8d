/** Every history of three cores in two more scopes, and the controls of the fingerprint. */
import { expect, test } from 'vitest';
import { keyOf } from './catalogue.ts';
import { checkScope, walk } from './checks.ts';
import { scopeOf } from './scopes.ts';

for (const scope of ['repeated-votes', 'succession'].map(scopeOf)) {
  test(`${scope.name}: ${scope.about}`, () => {
    checkScope(scope);
  });

  test(`states with one fingerprint behave alike in ${scope.name}`, () => {
    expect(walk(scope.name, keyOf)).toBe('alike');
  });
}

test.each([
  ['when the leader was heard', /leaderContactMs:\S+/, 'succession'],
  ['whom it follows', /\bleader:\S+/, 'two-elections'],
  ['which round is open', /\bround:\S+/, 'reads'],
  ['how far the followers are', /\b(?:next|inflight|match):\S+/g, 'succession'],
  ['that the disk hangs', /diskStalled:\S+/g, 'false-news'],
])('control: a fingerprint that forgets %s is noticed', (_, part, scope) => {
  expect(walk(scope, (node) => keyOf(node).replace(part, ''))).toContain('differs');
});
