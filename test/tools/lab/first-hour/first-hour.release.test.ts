/** The scenario `first-hour`. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from '../result-of.ts';

it('the manual leads to a database, and a purge leaves nothing', LIMIT, async ({ signal }) => {
  expect(await resultOf('first-hour', signal)).toMatchObject({
    ok: true,
    typedFromManual: true,
    leftBehind: [],
  });
});
