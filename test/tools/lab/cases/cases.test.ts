import { expect, it } from 'vitest';
import { CHECKERS } from '../checkers/index.ts';
import { SETUPS } from '../setups/index.ts';
import { SERVICES } from '../workloads/index.ts';
import { CASES } from './index.ts';

const names = CASES.map(({ name }) => name);

it('each case has a name of its own', () => {
  expect(names).toEqual([...new Set(names)]);
});

it.each(CHECKERS)('CI plays a negative control of the checker $name', ({ name }) => {
  const patterns = CASES.flatMap(({ tier, isControlOf = [] }) =>
    tier === 'machines' ? isControlOf : [],
  );
  expect(patterns.some(({ source }) => source.startsWith(`^${name}: `))).toBe(true);
});

it('each service and each set-up has a negative control', () => {
  const wanted = [
    ...SERVICES.map(({ name }) => `control-${name}`),
    ...SETUPS.map(({ name }) => `control-one-speaker-${name}`),
  ];
  expect(names).toEqual(expect.arrayContaining(wanted));
});
