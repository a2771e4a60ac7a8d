import { expect, it } from 'vitest';
import { CHECKERS } from '../checkers/index.ts';
import { labOf } from '../loop/site.ts';
import { SETUPS } from '../setups/index.ts';
import { SERVICES } from '../workloads/index.ts';
import { CASES } from './index.ts';
import { casesOf, GUESTS_IN_LONG, IN_CORE } from './tiers.ts';

const names = CASES.map(({ name }) => name);

it('each case has a name of its own', () => {
  expect(names).toEqual([...new Set(names)]);
});

it('the lists of the tiers name only cases that exist', () => {
  expect(names).toEqual(expect.arrayContaining([...IN_CORE, ...GUESTS_IN_LONG]));
});

it('the gate has no guest, and one negative control', () => {
  const cases = casesOf('core');
  expect(cases.filter(({ site }) => labOf(site) !== 'native')).toEqual([]);
  expect(cases.filter(({ isControlOf }) => isControlOf !== undefined)).toHaveLength(1);
});

it.each(CHECKERS)('the checker $name has a negative control', ({ name }) => {
  const tiers = ['core', 'long'] as const;
  const patterns = tiers.flatMap(casesOf).flatMap(({ isControlOf = [] }) => isControlOf);
  expect(patterns.some(({ source }) => source.startsWith(`^${name}: `))).toBe(true);
});

it('each service and each set-up has a negative control', () => {
  const wanted = [
    ...SERVICES.map(({ name }) => `control-${name}`),
    ...SETUPS.filter(({ turns }) => turns === undefined).map(
      ({ name }) => `control-one-speaker-${name}`,
    ),
  ];
  expect(names).toEqual(expect.arrayContaining(wanted));
});
