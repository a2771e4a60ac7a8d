/** Which differences between two nodes count for which collations. */
import { expect, it } from 'vitest';
import type { CollationUse, SortRules } from '../../../src/cluster/service-data.ts';
import {
  areAlike,
  judgeCatalogs,
  judgeRules,
  usesNow,
  whileRunning,
} from '../../../src/resources/services/postgresql/sort-order.ts';

const of = 'the database shop';
const english: CollationUse = { provider: 'libc', locale: 'en_US.UTF-8', of };
const codePoints: CollationUse = { provider: 'libc', locale: 'C.UTF-8', of };
const german: CollationUse = { provider: 'icu', locale: 'de', of };
const kept: SortRules = { libc: '2.36', icu: '72', orders: { 'en_US.utf8': 'a', 'C.utf8': 'b' } };
const reordered = { orders: { 'en_US.utf8': 'x', 'C.utf8': 'y' } };

it.each<[CollationUse, Partial<SortRules>, string | undefined]>([
  [english, {}, undefined],
  [english, { libc: '2.41' }, 'locale en_US.UTF-8'],
  [english, reordered, 'locale en_US.UTF-8'],
  [english, { icu: '76' }, undefined],
  [english, { orders: {} }, undefined],
  [english, { orders: {}, libc: '2.41' }, 'locale en_US.UTF-8'],
  [codePoints, { libc: '2.41', icu: '76' }, undefined],
  [codePoints, reordered, 'locale C.UTF-8'],
  [german, { icu: '76' }, 'ICU locale de'],
  [german, { libc: '2.41', ...reordered }, undefined],
])('%j on a node with %j differs in: %s', (use, change, missing) => {
  expect(judgeRules({ ...kept, uses: [use] }, { ...kept, ...change }).missing).toBe(missing);
});

it('two nodes are alike unless a library or a common locale differs', () => {
  const changes = [{}, { orders: {} }, { libc: '2.41' }, { icu: '76' }, reordered];
  const answers = changes.map((change) => areAlike(kept, { ...kept, ...change }));
  expect(answers).toEqual([true, true, false, false, false]);
});

it('a catalog differs only if it knows both versions', () => {
  const codeFor = (stored: string | null) =>
    judgeCatalogs([{ ...english, stored, actual: '2.36' }]).code;
  expect([null, '2.36', '2.28'].map(codeFor)).toEqual([null, null, 'SERVICE_COLLATION_DIFFERS']);
});

it('only the unused locales follow the node of a running server', () => {
  const here = { libc: '2.41', icu: '76', ...reordered };
  const orders = { 'en_US.utf8': 'a', 'C.utf8': 'y' };
  expect(whileRunning(kept, here, [english])).toEqual({ ...kept, orders, uses: [english] });
});

it('a use ends only when its database has answered without it', () => {
  expect(usesNow(null, [english])).toEqual([english]);
  expect(usesNow({ needs: [], unread: [of] }, [english])).toEqual([english]);
  expect(usesNow({ needs: [], unread: [] }, [english])).toEqual([]);
});

it('many collations of ICU do not push a locale of the C library out of the record', () => {
  const many = Array.from({ length: 500 }, (_, at) => ({ ...german, locale: `de-x-${at}` }));
  expect(usesNow(null, [...many, english])).toEqual([many[0], english]);
});
