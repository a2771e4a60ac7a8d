/** These cases need another system than the tier has, so each runs as a command of its own. */
import { expect, it } from 'vitest';
import { chaos, LIMIT } from '../result-of.ts';
import { CASES } from './index.ts';

it.for(CASES.filter(({ tier }) => tier === 'release'))(
  '$name: $about',
  LIMIT,
  async ({ name }, { signal }) => {
    expect(await chaos(`--case ${name}`, signal)).toMatchObject({ ok: true, findings: [] });
  },
);
