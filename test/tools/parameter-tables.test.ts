import { expect, it } from 'vitest';
import { MANIFESTS } from '../../src/resources/manifests.ts';
import { manualPages } from './manual-pages.ts';
import { DEMO_TYPES, typesOn, withCurrentTables } from './parameter-tables.ts';

it('the manual describes each type of resource once', () => {
  const types = [...MANIFESTS.keys()].filter((type) => !DEMO_TYPES.includes(type));
  expect([...manualPages().values()].flatMap(typesOn).toSorted()).toEqual(types.toSorted());
});

it('each table of parameters is current (else: npm run generate)', () => {
  for (const page of manualPages().values()) expect(page).toBe(withCurrentTables(page));
});

it('an outdated table is replaced, and the text around it stays', () => {
  const page = 'Before.\n<!-- parameters of disk -->\nold\n<!-- / -->\nAfter.\n';
  expect(withCurrentTables(page)).toMatch(
    /^Before\.\n<!-- parameters of disk -->\n\| Parameter of `disk` .*`identity`.*\n<!-- \/ -->\nAfter\.\n$/s,
  );
});
