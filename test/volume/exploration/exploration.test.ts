/** The rules of the exploration still fit the sources. `exploration.wide.test.ts` explores the small scopes. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { RULES } from './rules.ts';

it.each(RULES)('the patch of the rule $name fits the source', ({ patch: [file, find] }) => {
  const source = readFileSync(new URL(`../../../src/${file}`, import.meta.url), 'utf8');
  expect(source.split(find)).toHaveLength(2);
});
